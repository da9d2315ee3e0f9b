"""The harness of the end-to-end tests. A script puts the folder `e2e` on its path to import it.

A module imports only the standard library at its top, unless its first lines name the packages that it needs.
"""
