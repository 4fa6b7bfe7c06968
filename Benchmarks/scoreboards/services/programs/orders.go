// A client for `set-full` that inserts orders into PostgreSQL with lib/pq. It has no retries of its own.
package main

import (
	"database/sql"
	"encoding/json"
	"os"

	"github.com/lib/pq"
)

func insert(db *sql.DB, order int64) error {
	const statement = "insert into orders values ($1)"
	if os.Getenv("TRANSACTIONS") == "" {
		_, err := db.Exec(statement, order)
		return err
	}
	transaction, err := db.Begin()
	if err != nil {
		return err
	}
	defer transaction.Rollback()
	if _, err = transaction.Exec(statement, order); err != nil {
		return err
	}
	return transaction.Commit()
}

func main() {
	db, _ := sql.Open("postgres", "host=db user=postgres sslmode=disable connect_timeout=5")
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var operation struct {
			F     string
			Value int64
		}
		err := input.Decode(&operation)
		if err != nil {
			return
		}
		outcome := map[string]any{"type": "ok"}
		if operation.F == "add" {
			err = insert(db, operation.Value)
		} else {
			orders := []int64{}
			err = db.QueryRow("select array(select id from orders)").Scan(pq.Array(&orders))
			outcome["value"] = orders
		}
		if err != nil {
			outcome = map[string]any{"type": "info", "error": err.Error()}
		}
		output.Encode(outcome)
	}
}
