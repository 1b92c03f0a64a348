// SPDX-License-Identifier: Apache-2.0
// Meilisearch answers every write with a task, which succeeds or fails later.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/http/api.hpp>

namespace sluice::meilisearch_sink {

struct Task {
  std::string uid, enqueued_at;
};

struct TaskFailure {
  std::string code;  // Meilisearch's; empty if the task was cancelled or lost
  Outcome outcome;
};

class TaskQueue {
 public:
  TaskQueue(HttpApi& api, const Context& context) : api_(api), context_(context) {}

  // Throws RecordError only if the server rejects the body's content or size.
  [[nodiscard]] Task enqueue(std::string_view method, const std::string& path, std::string_view json, const HttpQuery& query = {});
  // Returns nothing if the task has succeeded. After an exception, the task may still run.
  [[nodiscard]] std::optional<TaskFailure> await(const Task& task);
  // Waits for every task that is unfinished now.
  void await_earlier();

 private:
  void wait(Duration& pause) const;

  HttpApi& api_;
  const Context& context_;
};

// A member of an error response, such as "code" or "type". Empty if the body is not Meilisearch's.
[[nodiscard]] std::string error_field(const HttpResult& result, std::string_view name);

}  // namespace sluice::meilisearch_sink
