// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "runtime/api/http/access/audit_log.hpp"
#include "runtime/api/http/router.hpp"

namespace sluice::http {

// Decides which HTTP requests get an audit line, and describes them. Not thread-safe.
//
// These are all requests other than GET and HEAD, and all that a key may not make. Permitted appends are left out unless `with_records`.
// At most kAnonymousLinesPerSecond lines are for callers without a valid key, so that they cannot fill the disk.
class RequestAudit {
 public:
  using Write = std::function<void(const AuditEvent&)>;
  static constexpr int kAnonymousLinesPerSecond = 10;

  // `write` may be empty.
  RequestAudit(Write write, bool with_records) : write_(std::move(write)), with_records_(with_records) {}

  // `route` is null if the request was refused before its body was read.
  void record(const Request& request, const Route* route, const Response& response);

 private:
  [[nodiscard]] bool admit_anonymous_line();

  Write write_;
  bool with_records_;
  std::chrono::nanoseconds second_end_{0};
  int anonymous_lines_ = 0;  // in the second that ends at second_end_
};

}  // namespace sluice::http
