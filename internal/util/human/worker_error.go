package human

import "strings"

// WorkerTable has the errors of the worker threads of a MySQL replica, and WorkerErrorQuery shows them to an operator.
const (
	WorkerTable      = "performance_schema.replication_applier_status_by_worker"
	WorkerErrorQuery = "SELECT LAST_ERROR_MESSAGE FROM " + WorkerTable + " WHERE LAST_ERROR_NUMBER>0"
)

// RefersToWorker reports whether the error of a replica's SQL thread says only that a worker thread has failed.
func RefersToWorker(message string) bool {
	return strings.HasPrefix(message, "Coordinator stopped because there were error(s) in the worker(s)")
}
