"""Authentication and authorization of users.

authenticator, authentication, tokens, tokenrequest       from credentials to a user; tokens of ServiceAccounts
authorization, attributes, rbac, node_authorizer          whether a user may do something
bootstrap_roles, defaultroles, controllerroles            the roles that every cluster has
escalation                                                permissions that a user may not grant
bus_users                                                 the users that components on the bus are
"""
