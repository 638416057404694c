# Queues a job, as in docs/web-application.md.
require "json"
require "net/http"
require "time"

job = { job_id: "invoice-1004", job_type: "http", schedule_time: Time.now.iso8601,
        payload: { url: "http://127.0.0.1:8000/invoice", method: "POST", body: { order: 1004 } } }
headers = { "Authorization" => "Bearer #{File.read("shop.token").strip}", "Content-Type" => "application/json" }
uri = URI("http://127.0.0.1:7500/api/v1/jobs")
puts Net::HTTP.post(uri, job.to_json, headers).body
