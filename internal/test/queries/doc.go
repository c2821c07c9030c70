// Package queries has the tests of serversql, processlist, workload and sqlquote that import prepare, inspect or go-mysql.
//
// Beside the code, those tests would add their imports to the downloads of every application that uses the driver. Because prepare
// and inspect depend on the engine, which imports the packages under test, Go would also compile the engine again for each package.
package queries
