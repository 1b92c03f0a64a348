// SPDX-License-Identifier: Apache-2.0
#include "tasks.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace sluice::meilisearch_sink {
namespace {

constexpr Duration kFirstPause{10};
constexpr Duration kLongestPause{1000};
constexpr std::array<HttpHeader, 2> kJsonHeaders{{{"Accept", "application/json"}, {"Content-Type", "application/json"}}};
// The prefixes of the codes with which a document fails its task. Any other failure, such as a full disk, is retried.
constexpr auto kDocumentErrors = std::to_array<std::string_view>(
    {"invalid_document_", "missing_document_id", "invalid_vector", "document_fields_limit_reached", "max_fields_limit_exceeded"});

// The status does not say who is at fault: 422 means a full disk or task queue. A proxy's 413 has no type.
Outcome classify(const HttpResult& result, Outcome outcome) {
  const std::string type = error_field(result, "type");
  if (outcome.scope != OutcomeScope::kRecord || type == "invalid_request" || result.status == 413) return outcome;
  outcome.outcome_class = OutcomeClass::kTransient;
  outcome.scope = OutcomeScope::kConnector;
  if (type == "system") outcome.hint = "check Meilisearch's log and disk, and delete its finished tasks if its queue is full";
  return outcome;
}

TaskFailure failure_of(const std::string& uid, JsonValue task) {
  const std::string code(task["error"]["code"].text());
  const std::string reason =
      code.empty() ? std::string(task["status"].text()) : std::string(task["error"]["message"].text()) + " (" + code + ')';
  if (std::ranges::any_of(kDocumentErrors, [&](std::string_view prefix) { return code.starts_with(prefix); }))
    return {.code = code, .outcome = RecordError("meilisearch.rejected", reason).outcome()};
  const ConnectorError error("meilisearch.task", "task " + uid + " did not succeed: " + reason,
                             {.hint = "check Meilisearch's log and disk, and the permissions of `token`"});
  return {.code = code, .outcome = error.outcome()};
}

}  // namespace

std::string error_field(const HttpResult& result, std::string_view name) {
  JsonDocument document;
  try {
    return std::string(document.parse(result.body)[name].text());
  } catch (const RecordError&) {
    return {};
  }
}

Task TaskQueue::enqueue(std::string_view method, const std::string& path, std::string_view json, const HttpQuery& query) {
  const HttpResult& result = api_.send({.method = method, .url = api_.url_of(path, query), .headers = kJsonHeaders, .body = json});
  if (auto failure = http_outcome(result, /*idempotent=*/true)) throw OutcomeError(classify(result, *std::move(failure)));
  const JsonResponse queued(result, {});
  return {.uid = std::string(queued.json()["taskUid"].text()), .enqueued_at = std::string(queued.json()["enqueuedAt"].text())};
}

void TaskQueue::wait(Duration& pause) const {
  context_.wake();  // an isolated sink must show that a long call is alive
  context_.wait_until_ns(time_after_ns(context_.monotonic_ns(), pause));
  pause = std::min(2 * pause, kLongestPause);
}

// There is no time limit, because a second request would wait behind the first.
std::optional<TaskFailure> TaskQueue::await(const Task& task) {
  for (Duration pause = kFirstPause;;) {
    wait(pause);
    const HttpResult& result = api_.send({.url = "/tasks/" + url_encode(task.uid)});
    if (result.status == 404) break;
    const JsonResponse found(result, {});
    if (found.json()["enqueuedAt"].text() != task.enqueued_at) break;  // a restored server has reused the number
    const std::string_view status = found.json()["status"].text();
    if (status == "succeeded") return std::nullopt;
    if (status != "enqueued" && status != "processing") return failure_of(task.uid, found.json());
  }
  return TaskFailure{.code = {}, .outcome = ConnectorError("meilisearch.task", "Meilisearch no longer has task " + task.uid).outcome()};
}

// The list starts with the newest task, and `from` leaves out later ones. Tasks of different indexes do not end in order.
void TaskQueue::await_earlier() {
  HttpQuery query{{"statuses", "enqueued,processing"}, {"limit", "1"}};
  for (Duration pause = kFirstPause;; wait(pause)) {
    const JsonResponse listed = api_.get_json("/tasks", query);
    const JsonValue unfinished = listed.json()["results"];
    if (unfinished.begin() == unfinished.end()) return;
    query.resize(2);
    query.emplace_back("from", (*unfinished.begin())["uid"].text());
  }
}

}  // namespace sluice::meilisearch_sink
