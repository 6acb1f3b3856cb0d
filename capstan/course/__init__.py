"""The course. The texts, skeletons and references of its labs are in the folder `labs` at the top of the repository.

labs        the grader of the labs in Python, and the components that run a student's solution in a cluster
maelstrom   runs and grades nodes in any language, which speak Maelstrom's protocol
"""
