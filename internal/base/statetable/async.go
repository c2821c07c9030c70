package statetable

// AsyncName is the name of the row that is true if the operator has chosen lockstepctl prepare --async for a pair. Only prepare writes it.
const AsyncName = "asynchronous"
