"""Checks of a run: may a correct system behave like this?"""
