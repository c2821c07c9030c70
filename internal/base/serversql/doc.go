// Package serversql owns the statements, and the facts about server versions, that belong to no other subject and that the
// released dialects in package topology cannot take. Each file has one topic. The package does no I/O.
package serversql
