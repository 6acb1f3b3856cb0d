"""Finds the students' work in what a teacher was given: folders, zips, and exports of Canvas or Moodle.

`tree` lists the files of a folder or a zip, `exports` divides them among the students, and `roster` names the students.
"""
