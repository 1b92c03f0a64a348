// SPDX-License-Identifier: Apache-2.0
#include "http_source.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "links.hpp"

namespace sluice::http_source {
namespace {

constexpr std::uint64_t kEmptyPagesWithoutDelay = 10;
constexpr std::size_t kVisitedMax = 10'000;
constexpr Duration kRetryAfterMax = std::chrono::days(1);

}  // namespace

HttpSource::HttpSource(Config config, Context& context)
    : settings_(std::move(config)), context_(context), client_(settings_, context), page_(settings_) {}

void HttpSource::open(std::optional<std::string_view> state) {
  for (const std::string& text : {settings_.url, settings_.cursor.field, settings_.cursor.parameter}) {
    position_.query = extend_digest(position_.query, text);
  }
  if (state) {
    Position stored = Position::decode(*state);
    if (stored.query == position_.query) {
      position_ = std::move(stored);
    } else {
      context_.log(LogLevel::kWarn, "url or cursor has changed; reading from the first page");
    }
  }
  if (!position_.page.empty()) (void)resolve_link(settings_.url, position_.page);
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

std::string HttpSource::first_url() const {
  std::string url = settings_.url;
  const std::string& cursor = position_.cursor.empty() ? settings_.cursor.initial : position_.cursor;
  if (!cursor.empty()) append_query_parameter(url, settings_.cursor.parameter, cursor);
  return url;
}

std::uint64_t HttpSource::digest_of(std::size_t first, std::size_t end) const {
  std::uint64_t digest = 0;
  for (std::size_t i = first; i < end; ++i) digest = extend_digest(digest, page_.payload(i));
  return digest;
}

void HttpSource::delay(Duration wait) {
  due_ns_ = std::max(due_ns_, time_after_ns(context_.monotonic_ns(), wait));
}

bool HttpSource::fetch() {
  const std::string url = current_url();
  const HttpResult& response = client_.get(url, position_.etag);
  delay(std::min(response.retry_after, kRetryAfterMax));
  if (response.retry_after.count() > 0) allowed_ns_ = due_ns_;
  if (response.status == 304) return false;
  page_.parse(response);
  update_conditions();
  next_url_.clear();
  if (page_.next().empty()) return true;
  if (settings_.paging.type == Paging::kToken) {
    next_url_ = first_url();
    append_query_parameter(next_url_, settings_.paging.parameter, page_.next());
  } else {
    next_url_ = resolve_link(url, page_.next());
  }
  return true;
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
    context_.set_condition({kPartialLine, "response", Severity::kWarning, "the last line is incomplete JSON and has not been emitted",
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
  }
  // The daemon caps Retry-After at its own maximum backoff.
  delay(std::min(failure.retry_after, kRetryAfterMax));
  if (page_expired || failure.retry_after.count() > 0) held_failure_ = failure;
}

void HttpSource::poll(const PollRequest& request, SourceWriter& writer) {
  const Position before = position_;
  if (!loaded_) {
    if (const std::uint64_t now_ns = context_.monotonic_ns(); due_ns_ > std::max(now_ns, request.wait_until_ns)) {
      if (!held_failure_) return;
      held_failure_->retry_after = std::chrono::ceil<Duration>(std::chrono::nanoseconds(due_ns_ - now_ns));
      throw OutcomeError(*held_failure_);
    }
    context_.wait_until_ns(due_ns_);
    held_failure_.reset();
    try {
      loaded_ = fetch();
    } catch (const ConnectorError& error) {
      handle_failure(error.outcome());
      throw;
    }
    context_.wake();  // the next poll does the waiting, even if this page is empty
    if (!loaded_) return delay(settings_.poll_interval);
    position_.etag.clear();
    const bool changed = position_.emitted > page_.size() || digest_of(0, position_.emitted) != position_.digest;
    if (changed) position_.emitted = position_.digest = 0;
  }
  for (std::size_t i = position_.emitted; i < page_.size(); position_.emitted = ++i) {
    SourceRecord record{.payload = page_.payload(i), .format = page_.format(i)};
    if (!page_.key(i).empty()) record.key = page_.key(i);
    if (writer.append(record) == AppendResult::kFull) break;
    position_.digest = extend_digest(position_.digest, page_.payload(i));
  }
  if (position_.emitted == page_.size()) advance();
  if (position_ == before && !writer.expects_result()) return;
  writer.checkpoint(position_.encode());
  in_flight_.push_back(position_);
}

void HttpSource::advance() {
  loaded_ = false;
  if (visited_.size() == kVisitedMax) visited_.clear();
  visited_.insert(extend_digest(0, current_url()));
  if (position_.page.empty()) pass_cursors_ = {};
  pass_cursors_.append(page_.cursors());
  if (!page_.cursor().empty()) position_.last_cursor = page_.cursor();
  if (next_url_.empty() || visited_.contains(extend_digest(0, next_url_))) return finish_pass();
  position_.page = next_url_;
  position_.emitted = position_.digest = 0;
  // An idle feed may return a new token with every empty page.
  empty_pages_ = page_.size() == 0 ? empty_pages_ + 1 : 0;
  if (empty_pages_ > kEmptyPagesWithoutDelay) delay(settings_.poll_interval);
}

void HttpSource::finish_pass() {
  empty_pages_ = 0;
  if (!position_.last_cursor.empty() && position_.last_cursor != position_.cursor) {
    // If the server's comparison is inclusive, the next response starts with the records that have this value.
    position_ = {.query = position_.query,
                 .cursor = position_.last_cursor,
                 .emitted = page_.size() - page_.cursor_start(),
                 .digest = digest_of(page_.cursor_start(), page_.size())};
    // Without paging, only another request shows whether more records are waiting.
    if (settings_.paging.type == Paging::kNone && !visited_.contains(extend_digest(0, first_url()))) return;
  } else if (!position_.page.empty() && !settings_.paging.tail) {
    position_ = {.query = position_.query, .cursor = position_.cursor};
  } else if (settings_.paging.type != Paging::kLink) {
    position_.etag = page_.etag();  // a 304 could hide a new Link header
  }
  visited_.clear();
  delay(settings_.poll_interval);
}

void HttpSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (result == BatchResult::kAcked) {
    acknowledged_ = std::move(in_flight_.front());
  } else {
    position_ = acknowledged_;
    pass_cursors_ = {};
    loaded_ = false;
    visited_.clear();
    if (!held_failure_) due_ns_ = allowed_ns_;
  }
  in_flight_.pop_front();
}

}  // namespace sluice::http_source
