"""Takes a class from what a teacher was given, such as an export of Canvas or Moodle, to what goes back there.

tree        lists the files of a folder or an archive
exports     divides them among the students
roster      reads the list of the class
worksheet   finds the columns of that list if it is Moodle's
matching    finds a hand-in's row in that list, or the rows of its team
students    grades each hand-in under its student's name
copies      remarks on hand-ins that equal a reference or each other
gradebook   writes the list back with the marks
feedback    packs a file for each student
pdf         sets the feedback on a PDF as a PDF
upload      the folder with the marks and the feedback
"""
