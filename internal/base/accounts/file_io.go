package accounts

// FileIOTable counts the bytes written to the binary log. Nothing else shows them while a commit holds that log.
const FileIOTable = "performance_schema.file_summary_by_event_name"
