// Queues a job, as in docs/web-application.md.
package main

import ("bytes"; "encoding/json"; "io"; "log"; "net/http"; "os"; "strings"; "time")

func main() {
	job, _ := json.Marshal(map[string]any{"job_id": "invoice-1005", "job_type": "http", "schedule_time": time.Now().Format(time.RFC3339),
		"payload": map[string]any{"url": "http://127.0.0.1:8000/invoice", "method": "POST", "body": map[string]int{"order": 1005}}})
	token, _ := os.ReadFile("shop.token")
	request, _ := http.NewRequest("POST", "http://127.0.0.1:7500/api/v1/jobs", bytes.NewReader(job))
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: 10 * time.Second}).Do(request)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	io.Copy(os.Stdout, response.Body)
}
