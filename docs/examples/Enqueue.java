// Queues a job, as in docs/web-application.md.
import java.net.URI;
import java.net.http.*;
import java.nio.file.*;
import java.time.*;

class Enqueue {
    public static void main(String[] args) throws Exception {
        var job = """
            {"job_id": "invoice-1006", "job_type": "http", "schedule_time": "%s",
             "payload": {"url": "http://127.0.0.1:8000/invoice", "method": "POST", "body": {"order": 1006}}}""".formatted(Instant.now());
        var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:7500/api/v1/jobs")).timeout(Duration.ofSeconds(10))
            .header("Authorization", "Bearer " + Files.readString(Path.of("shop.token")).strip())
            .header("Content-Type", "application/json").POST(HttpRequest.BodyPublishers.ofString(job)).build();
        System.out.println(HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()).body());
    }
}
