"""Admission: what every request that writes passes after authorization, in Kubernetes' order.

    controller.py, quota_accessor.py      run the plugins, call webhooks, read and charge quotas
    chain.py, review.py                   the built-in plugins in their order; one request under review
    namespacelifecycle.py, serviceaccount.py, limitranger.py, podsecurity.py, priority.py, tolerationseconds.py,
    nodetaint.py, defaultclasses.py, quota.py, noderestriction.py, rolegrants.py, certificates.py,
    runtimeclass.py, adminaccess.py      one plugin each
    policies.py, webhooks.py, rules.py    ValidatingAdmissionPolicy, webhooks, and which requests they match
    cel.py, celfunctions.py, cel_language/        CEL, with a limit on the steps of an expression
    expressions.py                        compiles the expressions of objects when they are written

The plugins are pure functions: objects in, changed objects or a StatusError out.
"""
