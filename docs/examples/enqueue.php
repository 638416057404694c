<?php
// Queues a job, as in docs/web-application.md.
$job = ["job_id" => "invoice-1003", "job_type" => "http", "schedule_time" => date(DATE_RFC3339),
        "payload" => ["url" => "http://127.0.0.1:8000/invoice", "method" => "POST", "body" => ["order" => 1003]]];
$headers = ["Authorization: Bearer " . trim(file_get_contents("shop.token")), "Content-Type: application/json"];
$request = ["method" => "POST", "header" => $headers, "content" => json_encode($job), "timeout" => 10, "ignore_errors" => true];
echo file_get_contents("http://127.0.0.1:7500/api/v1/jobs", false, stream_context_create(["http" => $request])), "\n";
