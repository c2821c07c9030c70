package planning

// deletion is the kind of step that deletes the history of a server in a reset-replication.
type deletion struct{ statement }

func (d deletion) poll(x *execution) result {
	x.declareHistories(false)
	return d.statement.poll(x)
}
