"""Files: durable writes, the folder `.capstan`, the versions of stored data, and what may be overwritten."""
