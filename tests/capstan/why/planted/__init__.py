"""Plants one cause in a healthy application, and judges the roots of the answer that `why` gives.

    python -m tests.capstan.why.planted [--seeds N] [--aside] [-v] [NAME ...]

`application` draws what runs, `harmless` has the changes that must not be blamed, and `trial` plays and judges a case.
The causes are in `mistakes` and `faults`. They were written without a look at the explainer, and are model-labelled.
Every third one was kept in `aside` until the explainer was finished.
"""
