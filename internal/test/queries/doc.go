// Package queries has the tests of serversql, processlist and workload that import prepare or inspect.
//
// Those two packages depend on most of the engine, which in turn imports the packages under test. Beside the code, such a test
// would make Go compile the engine again for each of the three test binaries.
package queries
