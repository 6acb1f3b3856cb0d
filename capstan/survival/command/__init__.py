"""Takes the user's arguments (`request`) through all stages (`study`), for every entrance."""
