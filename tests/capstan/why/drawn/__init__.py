"""Draws from a seed a healthy application and a sequence of inputs, after which `why` can be asked about everything.

`sequence` plays a seed. `application` draws what runs, and `faults`, `edits`, `mistakes` and `harmless` draw the inputs
that `inputs` describes. `truth` says what is certainly not well. None of them looks at an answer of the explainer.
`episodes` plays a fault that ends in parts. `judge` tests the answers' roots, and `present` what they say to hold now.
"""

from tests.capstan.why.drawn.harmless import Harmless
from tests.capstan.why.drawn.sequence import Played, play
from tests.capstan.why.drawn.truth import Moment

__all__ = ["Harmless", "Moment", "Played", "play"]
