// SPDX-License-Identifier: Apache-2.0
#include "http_source.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <sluice/retry.hpp>

namespace sluice::http_source {
namespace {

constexpr std::uint64_t kEmptyPagesWithoutDelay = 10;
// A one-off job follows this many empty pages in a row. A feed, which `tail` declares, may never run out of them.
constexpr std::uint64_t kOneOffEmptyPagesMax = 1000;
constexpr std::uint64_t kOneOffEmptyFeedPagesMax = 100;
constexpr std::size_t kVisitedMax = 10'000;

}  // namespace

HttpSource::HttpSource(Config config, Context& context)
    : settings_(std::move(config)), context_(context), api_(settings_, context), page_(settings_) {}

void HttpSource::open(std::optional<std::string_view> state) {
  context_.set_finished(false);
  position_ = first_position(settings_);
  if (state && !resume_position(settings_, Position::decode(*state, settings_.url), position_))
    context_.log(LogLevel::kWarn, "url, body, paging or cursor has changed; reading from the first page");
  (void)request_at(settings_, position_);
  // Other settings may have changed, so the first response is always parsed.
  position_.etag.clear();
  acknowledged_ = position_;
  check_connectivity(context_, settings_.connect.policy(), [this] {
    try {
      fetch();
    } catch (const ConnectorError& error) {
      handle_failure(error.outcome());
      if (!held_failure_) throw;  // otherwise poll reports it, because a reopened connector would forget the delay
    }
  });
}

std::uint64_t HttpSource::digest_of(std::size_t first, std::size_t end) const {
  std::uint64_t digest = 0;
  for (std::size_t i = first; i < end; ++i) digest = extend_digest(digest, page_.payload(i));
  return digest;
}

void HttpSource::delay(Duration wait) {
  due_ns_ = std::max(due_ns_, time_after_ns(context_.monotonic_ns(), wait));
}

const HttpResult& HttpSource::request_page() {
  const PageRequest request = request_at(settings_, position_);
  std::vector<HttpHeader> headers{{"Accept-Encoding", "gzip"}};
  if (settings_.format == BodyFormat::kJson) headers.push_back({"Accept", "application/json, */*;q=0.5"});
  if (!position_.etag.empty()) headers.push_back({"If-None-Match", position_.etag});
  if (!request.body.empty()) headers.push_back({"Content-Type", "application/json"});
  const std::string_view method = settings_.method == RequestMethod::kPost ? "POST" : "GET";
  const HttpResult& response = api_.send({.method = method, .url = request.url, .headers = headers, .body = request.body});
  if (http_outcome(response, /*idempotent=*/true) && (response.status != 304 || position_.etag.empty())) throw_http_error(response);
  return response;
}

bool HttpSource::fetch() {
  const PagingSettings& paging = settings_.paging;
  try {
    const HttpResult& response = request_page();
    delay(std::min(response.retry_after, kRetryAfterLimit));
    if (response.status == 304) return false;
    page_.parse(response);
  } catch (const ConnectorError& error) {
    const bool is_end = error.outcome().code == "http.status" && std::ranges::count(paging.end_statuses, error.outcome().http_status) > 0;
    if (!is_end || !paging.is_numbered() || position_.page.empty()) throw;
    page_.clear();
  }
  if (!position_.page.empty() && !paging.parameter.empty()) check_repeated_page();
  update_conditions();
  next_page_ = page_after(settings_, position_, page_);
  return true;
}

void HttpSource::check_repeated_page() {
  // With tokens, equal pages are valid while the token changes, and `tail` requests its last page again.
  const PagingSettings& paging = settings_.paging;
  const bool must_differ =
      paging.is_numbered() || (!paging.tail && position_.emitted == 0 && page_after(settings_, position_, page_) == position_.page);
  if (!must_differ || page_.size() == 0 || digest_of(0, page_.size()) != previous_page_digest_) {
    return context_.clear_condition("http.check_paging", "paging.parameter");
  }
  if (paging.is_numbered()) page_.clear();
  context_.set_condition(
      {"http.check_paging", "paging.parameter", Severity::kWarning,
       "the API returned the same records for the next value of " + settings_.paging.parameter + ", so reading stopped there",
       paging.is_numbered() ? "check paging.parameter; if the API repeats its last page, set paging.field to its total or has-more field"
                            : "check paging.parameter, and that the query in body uses it"});
}

void HttpSource::skip_emitted_records() {
  const Overlap wider = std::exchange(last_two_values_, {});
  for (const Overlap& emitted : {wider, Overlap{position_.emitted, position_.digest}}) {
    if (emitted.count == 0 || emitted.count > page_.size() || digest_of(0, emitted.count) != emitted.digest) continue;
    position_.emitted = emitted.count;
    position_.digest = emitted.digest;
    return;
  }
  position_.emitted = position_.digest = 0;
}

void HttpSource::update_conditions() const {
  constexpr const char* kCode = "http.check_paging";
  constexpr const char* kPartialLine = "http.partial_line";
  if (settings_.paging.field.empty() || page_.saw_paging_field() || !position_.page.empty()) {
    context_.clear_condition(kCode, "paging");
  } else {
    context_.set_condition({kCode, "paging", Severity::kInfo, "no response has had the field " + settings_.paging.field,
                            "if the result has more than one page, check paging.field"});
  }
  if (page_.cursor_descends()) {
    context_.set_condition({kCode, "cursor", Severity::kWarning, "records are not sorted by ascending " + settings_.cursor.field,
                            "request ascending order in url; otherwise records repeat or are missed"});
  }
  if (!settings_.cursor.field.empty() && page_.size() > 0 && page_.cursor().empty()) {
    context_.set_condition({kCode, "cursor.field", Severity::kWarning, "no record on the page has a value in " + settings_.cursor.field,
                            "the cursor cannot move past such records; use paging, or filter them out in url"});
  } else {
    context_.clear_condition(kCode, "cursor.field");
  }
  if (page_.ends_in_partial_line()) {
    context_.set_condition({kPartialLine, "response", context_.is_one_off() ? Severity::kError : Severity::kWarning,
                            "the last line is incomplete JSON and has not been emitted",
                            "it is emitted once its brackets close or it ends with a newline"});
  } else {
    context_.clear_condition(kPartialLine, "response");
  }
}

void HttpSource::handle_failure(const Outcome& failure) {
  const int status = failure.code == "http.status" ? failure.http_status : 0;
  const bool page_expired = !position_.page.empty() && !settings_.paging.tail && (status == 400 || status == 404 || status == 410);
  if (page_expired) {
    // The old cursor would lead to the same page again if the API limits the paging depth.
    const std::string resume = pass_cursors_.resume_value();
    position_ = {.query = position_.query, .cursor = resume.empty() ? position_.cursor : resume};
    visited_.clear();
    delay(settings_.poll_interval);
    held_failure_ = failure;
  }
}

void HttpSource::poll(const PollRequest& request, SourceWriter& writer) {
  const Position before = position_;
  if (!loaded_) {
    due_ns_ = std::max(due_ns_, api_.pacer().ready_at_ns());
    if (const std::uint64_t now_ns = context_.monotonic_ns(); due_ns_ > std::max(now_ns, request.wait_until_ns)) {
      api_.pacer().throw_if_refused();
      if (!held_failure_) return;
      held_failure_->retry_after = std::chrono::ceil<Duration>(std::chrono::nanoseconds(due_ns_ - now_ns));
      throw OutcomeError(*held_failure_);
    }
    context_.wait_until_ns(due_ns_);
    held_failure_.reset();
    context_.set_finished(false);
    try {
      loaded_ = fetch();
    } catch (const ConnectorError& error) {
      handle_failure(error.outcome());
      throw;
    }
    context_.wake();  // the next poll does the waiting, even if this page is empty
    if (!loaded_) return rest();
    position_.etag.clear();
    skip_emitted_records();
  }
  for (std::size_t i = position_.emitted; i < page_.size(); position_.emitted = ++i) {
    SourceRecord record{.payload = page_.payload(i), .format = page_.format(i)};
    if (!page_.key(i).empty()) record.key = page_.key(i);
    if (writer.append(record) == AppendResult::kFull) break;
    position_.digest = extend_digest(position_.digest, page_.payload(i));
  }
  if (position_.emitted == page_.size()) advance();
  if (position_ == before && !writer.expects_result()) return;
  writer.checkpoint(state_at(settings_, position_));
  in_flight_.push_back(position_);
}

void HttpSource::advance() {
  loaded_ = false;
  if (visited_.size() == kVisitedMax) visited_.clear();
  visited_.insert(request_at(settings_, position_).digest());
  if (position_.page.empty()) pass_cursors_ = {};
  pass_cursors_.append(page_.cursors());
  if (!page_.cursor().empty()) position_.last_cursor = page_.cursor();
  if (page_.size() > 0 || !settings_.paging.is_numbered()) last_value_ = overlap_from(page_.cursor_start());
  if (page_.size() > 0 && !settings_.paging.parameter.empty()) {
    const bool is_new = std::exchange(previous_page_digest_, position_.digest) != position_.digest;
    // A scroll API returns the next records for the same token.
    if (is_new && !settings_.paging.tail && !next_page_.empty() && next_page_ == position_.page) return;
  }
  if (next_page_.empty() || was_visited({.page = next_page_, .cursor = position_.cursor})) return finish_pass();
  if (settings_.paging.is_numbered() && restart_at_cursor()) return;
  position_.page = next_page_;
  position_.emitted = position_.digest = 0;
  // An idle feed may return a new token with every empty page.
  empty_pages_ = page_.size() == 0 ? empty_pages_ + 1 : 0;
  if (context_.is_one_off()) return limit_empty_pages();
  if (empty_pages_ > kEmptyPagesWithoutDelay) delay(settings_.poll_interval);
}

void HttpSource::limit_empty_pages() {
  if (empty_pages_ < (settings_.paging.tail ? kOneOffEmptyFeedPagesMax : kOneOffEmptyPagesMax)) return;
  if (!settings_.paging.tail) {
    context_.set_condition(
        {"http.check_paging", "empty pages", Severity::kError,
         "reading stopped after " + std::to_string(kOneOffEmptyPagesMax) + " empty pages in a row, and later pages may have records",
         "the next run continues there; if the API is a feed without a last page, set paging.tail"});
  }
  rest();
}

void HttpSource::rest() {
  context_.set_finished(true);
  delay(settings_.poll_interval);
}

// A change to an emitted record shifts the later ones to lower numbers, so the next page would skip one. The cursor does not shift.
bool HttpSource::restart_at_cursor() {
  const Position restart{.query = position_.query,
                         .cursor = page_.cursors().previous(),
                         .last_cursor = position_.last_cursor,
                         .emitted = last_value_.count,
                         .digest = last_value_.digest};
  if (restart.cursor.empty() || restart.cursor == position_.cursor || page_.cursor_descends() || was_visited(restart)) return false;
  position_ = restart;
  last_two_values_ = overlap_from(page_.previous_cursor_start());
  return true;
}

void HttpSource::finish_pass() {
  empty_pages_ = 0;
  if (!position_.last_cursor.empty() && position_.last_cursor != position_.cursor) {
    // If the server's comparison is inclusive, the next response starts with the records that have this value.
    position_ = {.query = position_.query, .cursor = position_.last_cursor, .emitted = last_value_.count, .digest = last_value_.digest};
    // Without paging, only another request shows whether more records are waiting.
    if (settings_.paging.type == Paging::kNone && !was_visited(position_)) return;
  } else if (!position_.page.empty() && !settings_.paging.tail) {
    // Numbered paging ends on an empty page, even if the first page holds everything.
    const Overlap emitted = settings_.paging.is_numbered() ? last_value_ : Overlap{};
    position_ = {.query = position_.query, .cursor = position_.cursor, .emitted = emitted.count, .digest = emitted.digest};
  } else if (settings_.paging.type != Paging::kLink) {
    position_.etag = page_.etag();  // a 304 could hide a new Link header
  }
  visited_.clear();
  rest();
}

void HttpSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (result == BatchResult::kAcked) {
    acknowledged_ = std::move(in_flight_.front());
  } else {
    context_.set_finished(false);
    position_ = acknowledged_;
    pass_cursors_ = {};
    last_value_ = last_two_values_ = {};
    previous_page_digest_ = 0;
    loaded_ = false;
    visited_.clear();
    if (!held_failure_) due_ns_ = 0;
  }
  in_flight_.pop_front();
}

}  // namespace sluice::http_source
