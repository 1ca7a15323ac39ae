// Says how Go reads what an operator writes for etcd: YAML documents with the package that etcd reads its configuration
// file with, and URLs with net/url. Takes {"documents": [...], "urls": [...]} on standard input and prints the same
// lists with an outcome each.
package main

import (
	"encoding/json"
	"net/url"
	"os"

	"sigs.k8s.io/yaml"
)

type outcome struct {
	Read  json.RawMessage `json:"read,omitempty"`
	Error string          `json:"error,omitempty"`
}

func outcomeOf(read []byte, err error) outcome {
	if err != nil {
		return outcome{Error: err.Error()}
	}
	return outcome{Read: read}
}

func readURL(text string) ([]byte, error) {
	parsed, err := url.Parse(text)
	if err != nil {
		return nil, err
	}
	return json.Marshal(parsed.String())
}

func main() {
	var asked struct{ Documents, URLs []string }
	if err := json.NewDecoder(os.Stdin).Decode(&asked); err != nil {
		panic(err)
	}
	var answer struct {
		Documents []outcome `json:"documents"`
		URLs      []outcome `json:"urls"`
	}
	for _, document := range asked.Documents {
		answer.Documents = append(answer.Documents, outcomeOf(yaml.YAMLToJSON([]byte(document))))
	}
	for _, text := range asked.URLs {
		answer.URLs = append(answer.URLs, outcomeOf(readURL(text)))
	}
	if err := json.NewEncoder(os.Stdout).Encode(answer); err != nil {
		panic(err)
	}
}
