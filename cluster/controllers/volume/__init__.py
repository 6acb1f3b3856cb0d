"""The controllers that provision, bind, attach and protect volumes."""
