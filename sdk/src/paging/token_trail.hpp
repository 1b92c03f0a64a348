// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <sluice/context.hpp>
#include <sluice/paging/bookmark.hpp>
#include <sluice/paging/page.hpp>

namespace sluice::detail {

inline constexpr const char* kStuckCode = EmptyPageRule{}.code;
// After this many pages without a new item, further tokens are followed at the poll interval.
inline constexpr std::uint32_t kEmptyPagesMax = EmptyPageRule{}.without_wait;

// The back end or the client's own limit has refused the request, so it had no effect.
[[nodiscard]] inline bool is_throttled(const OutcomeError& error) {
  return error.outcome().http_status == 429 || error.outcome().code == "http.rate_limited";
}

using FetchToken = std::function<Page(const std::string& token)>;

enum class Turn : std::uint8_t { kNext, kEnd, kStuck };

// Watches the tokens of one listing for cycles and for long runs of empty pages, and owns the condition that reports them.
class TokenTrail {
 public:
  explicit TokenTrail(Context& context, std::string subject = {}, EmptyPageRule rule = {})
      : context_(context), subject_(std::move(subject)), rule_(rule) {}

  // The listing starts again at its first page.
  void restart();
  void note_request(std::uint64_t digest);
  [[nodiscard]] bool was_requested(std::uint64_t digest) const;
  void forget_requests() { requests_.clear(); }
  void note_page(std::optional<std::uint64_t> identity) { previous_page_ = identity; }
  [[nodiscard]] bool repeats_page(std::optional<std::uint64_t> identity) const { return previous_page_ == identity; }
  // Whether the response to `token` names an earlier page as the next one. Sets an error condition if so.
  [[nodiscard]] bool leads_back(const std::string& token, const Page& page);
  // Where the response to `token` leads in a listing that must reach its end. Sets an error condition if that is kStuck.
  // A back end may keep one token for all pages, so a page that repeats its token is the last only if it is empty.
  [[nodiscard]] Turn turn(const std::string& token, const Page& page);
  // Throws PageTokenExpired if `token` belongs to a scroll, after a restart or a failed request: the back end may have passed a page since.
  void check_unbroken(const std::string& token, const Page& page, const FetchToken& fetch);
  void note_failure(const OutcomeError& error);
  // Counts a page. Returns true if so many in a row were empty that the next request must wait. That fails a one-off job.
  [[nodiscard]] bool must_wait(bool is_empty_with_token);

  void set_stuck(Severity severity, std::string text, std::string hint);
  void clear_stuck();

 private:
  Context& context_;
  std::string subject_;
  EmptyPageRule rule_;
  std::deque<std::uint64_t> requests_;
  std::optional<std::uint64_t> previous_page_;
  std::uint32_t empty_pages_ = 0;
  bool is_unbroken_ = false;  // the previous response has reached `turn`
  bool is_stuck_ = false;
};

// Warns that a listing without cursors starts again at its first page.
void report_expired_token(Context& context, std::string hint);

}  // namespace sluice::detail
