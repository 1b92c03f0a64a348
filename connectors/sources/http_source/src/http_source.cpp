// SPDX-License-Identifier: Apache-2.0
#include "http_source.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <sluice/retry.hpp>

namespace sluice::http_source {
namespace {

EmptyPageRule empty_page_rule(const PagingSettings& paging) {
  return {.without_wait = 10,
          .is_feed = paging.tail,
          .code = "http.check_paging",
          .noun = "records",
          .hint = "the next run continues there; if the API is a feed without a last page, set paging.tail"};
}

}  // namespace

HttpSource::HttpSource(Config config, Context& context)
    : PagedSource(context, {.poll_interval = config.poll_interval, .bookmarks = true, .empty_pages = empty_page_rule(config.paging)}),
      settings_(std::move(config)),
      api_(settings_, context),
      page_(settings_) {}

std::optional<Bookmark> HttpSource::bookmark_of(std::string_view state) const {
  const Position stored = Position::decode(state, settings_.url);
  return Bookmark{std::string(state), {{.count = stored.emitted, .payloads = stored.digest}}};
}

std::optional<std::string> HttpSource::state_of(const Bookmark& position) const {
  Position stored = Position::decode(position.token, settings_.url);
  if (!position.repeats.empty()) {
    stored.emitted = position.repeats.back().count;
    stored.digest = position.repeats.back().payloads;
  }
  return stored.encode(settings_.url);
}

void HttpSource::connect() {
  Bookmark stored = bookmark();
  Position at = first_position(settings_);
  if (!stored.token.empty() && !resume_position(settings_, Position::decode(stored.token, settings_.url), at)) {
    context().log(LogLevel::kWarn, "url, body, paging or cursor has changed; reading from the first page");
    stored.repeats.clear();
  }
  (void)request_at(settings_, at);
  set_bookmark({token_at(settings_, at), stored.repeats});
  try {
    load(at);
  } catch (const ConnectorError& error) {
    // A poll reports an expired page, because a reopened connector would forget the delay.
    if (!is_expired(at, error.outcome())) throw;
  }
}

Page HttpSource::fetch(const PageRequest& request) {
  const Position at = Position::decode(request.page_token, settings_.url);
  const std::optional<std::string> next_page = load(at);
  if (!next_page) return {.caught_up = true};
  etag_.clear();
  const Step next = step_after(at, *next_page);
  return {
      .items = page_.take_items(), .next_token = token_at(settings_, next.position), .caught_up = next.caught_up, .repeats = next.repeats};
}

std::uint64_t HttpSource::next_request_ns(std::uint64_t deadline_ns) {
  const std::uint64_t ready_ns = api_.pacer().ready_at_ns();
  if (ready_ns > deadline_ns) api_.pacer().throw_if_refused();
  return ready_ns;
}

std::uint64_t HttpSource::request_digest(std::string_view token) const {
  return request_at(settings_, Position::decode(token, settings_.url)).digest();
}

const HttpResult& HttpSource::request_page(const Position& at) {
  const Request request = request_at(settings_, at);
  std::vector<HttpHeader> headers{{"Accept-Encoding", "gzip"}};
  if (settings_.format == BodyFormat::kJson) headers.push_back({"Accept", "application/json, */*;q=0.5"});
  if (!etag_.empty()) headers.push_back({"If-None-Match", etag_});
  if (!request.body.empty()) headers.push_back({"Content-Type", "application/json"});
  const std::string_view method = settings_.method == RequestMethod::kPost ? "POST" : "GET";
  const HttpResult& response = api_.send({.method = method, .url = request.url, .headers = headers, .body = request.body});
  if (http_outcome(response, /*idempotent=*/true) && (response.status != 304 || etag_.empty())) throw_http_error(response);
  return response;
}

std::optional<std::string> HttpSource::load(const Position& at) {
  const PagingSettings& paging = settings_.paging;
  try {
    const HttpResult& response = request_page(at);
    delay_next_request(std::min(response.retry_after, kRetryAfterLimit));
    if (response.status == 304) return std::nullopt;
    page_.parse(response);
  } catch (const ConnectorError& error) {
    const bool is_end = error.outcome().code == "http.status" && std::ranges::count(paging.end_statuses, error.outcome().http_status) > 0;
    if (!is_end || !paging.is_numbered() || at.page.empty()) {
      if (is_expired(at, error.outcome())) restart_at(restart_token(at), error.outcome());
      throw;
    }
    page_.clear();
  }
  if (!at.page.empty() && !paging.parameter.empty()) check_repeated_page(at);
  update_conditions(at);
  return page_after(settings_, at, page_);
}

void HttpSource::check_repeated_page(const Position& at) {
  // With tokens, equal pages are valid while the token changes, and `tail` requests its last page again.
  const PagingSettings& paging = settings_.paging;
  const bool must_differ =
      paging.is_numbered() || (!paging.tail && bookmark().repeats.empty() && page_after(settings_, at, page_) == at.page);
  if (!must_differ || page_.size() == 0 || !repeats_previous_page(page_.run_from(0))) {
    return context().clear_condition("http.check_paging", "paging.parameter");
  }
  if (paging.is_numbered()) page_.clear();
  context().set_condition(
      {"http.check_paging", "paging.parameter", Severity::kWarning,
       "the API returned the same records for the next value of " + settings_.paging.parameter + ", so reading stopped there",
       paging.is_numbered() ? "check paging.parameter; if the API repeats its last page, set paging.field to its total or has-more field"
                            : "check paging.parameter, and that the query in body uses it"});
}

void HttpSource::update_conditions(const Position& at) const {
  constexpr const char* kCode = "http.check_paging";
  constexpr const char* kPartialLine = "http.partial_line";
  if (settings_.paging.field.empty() || page_.saw_paging_field() || !at.page.empty()) {
    context().clear_condition(kCode, "paging");
  } else {
    context().set_condition({kCode, "paging", Severity::kInfo, "no response has had the field " + settings_.paging.field,
                             "if the result has more than one page, check paging.field"});
  }
  if (page_.cursor_descends()) {
    context().set_condition({kCode, "cursor", Severity::kWarning, "records are not sorted by ascending " + settings_.cursor.field,
                             "request ascending order in url; otherwise records repeat or are missed"});
  }
  if (!settings_.cursor.field.empty() && page_.size() > 0 && page_.cursor().empty()) {
    context().set_condition({kCode, "cursor.field", Severity::kWarning, "no record on the page has a value in " + settings_.cursor.field,
                             "the cursor cannot move past such records; use paging, or filter them out in url"});
  } else {
    context().clear_condition(kCode, "cursor.field");
  }
  if (page_.ends_in_partial_line()) {
    context().set_condition({kPartialLine, "response", context().is_one_off() ? Severity::kError : Severity::kWarning,
                             "the last line is incomplete JSON and has not been emitted",
                             "it is emitted once its brackets close or it ends with a newline"});
  } else {
    context().clear_condition(kPartialLine, "response");
  }
}

bool HttpSource::is_expired(const Position& at, const Outcome& failure) const {
  const int status = failure.code == "http.status" ? failure.http_status : 0;
  return !at.page.empty() && !settings_.paging.tail && (status == 400 || status == 404 || status == 410);
}

std::string HttpSource::restart_token(const Position& at) const {
  // The old cursor would lead to the same page again if the API limits the paging depth.
  const std::string resume = pass_cursors_.resume_value();
  return token_at(settings_, {.query = at.query, .cursor = resume.empty() ? at.cursor : resume});
}

HttpSource::Step HttpSource::step_after(Position at, const std::string& next_page) {
  const PagingSettings& paging = settings_.paging;
  const ItemRun whole = page_.run_from(0);
  if (at.page.empty()) pass_cursors_ = {};
  pass_cursors_.append(page_.cursors());
  if (!page_.cursor().empty()) at.last_cursor = page_.cursor();
  if (page_.size() > 0 || !paging.is_numbered()) last_value_ = page_.cursor_start() == 0 ? whole : page_.run_from(page_.cursor_start());
  // A scroll API returns the next records for the same token.
  const bool keeps_token = !paging.parameter.empty() && !paging.tail && !next_page.empty() && next_page == at.page;
  if (keeps_token && page_.size() > 0 && !repeats_previous_page(whole)) return {at, {whole}};
  if (next_page.empty() || was_visited({.page = next_page, .cursor = at.cursor})) return step_after_last_page(at, whole);
  // A change to an emitted record shifts the later ones to lower numbers, so the next page would skip one. The cursor does not shift.
  const Position restart{.query = at.query, .cursor = page_.cursors().previous(), .last_cursor = at.last_cursor};
  if (paging.is_numbered() && !restart.cursor.empty() && restart.cursor != at.cursor && !page_.cursor_descends() && !was_visited(restart)) {
    return {restart, {page_.run_from(page_.previous_cursor_start()), last_value_}};
  }
  at.page = next_page;
  return {at};
}

HttpSource::Step HttpSource::step_after_last_page(const Position& at, const ItemRun& whole) {
  Step next{at, {whole}};
  if (!at.last_cursor.empty() && at.last_cursor != at.cursor) {
    // If the server's comparison is inclusive, the next response starts with the records that have this value.
    next = {{.query = at.query, .cursor = at.last_cursor}, {last_value_}};
    // Without paging, only another request shows whether more records are waiting.
    if (settings_.paging.type == Paging::kNone && !was_visited(next.position)) return next;
  } else if (!at.page.empty() && !settings_.paging.tail) {
    // Numbered paging ends on an empty page, even if the first page holds everything.
    next = {{.query = at.query, .cursor = at.cursor}, {settings_.paging.is_numbered() ? last_value_ : ItemRun{}}};
  } else if (settings_.paging.type != Paging::kLink) {
    etag_ = page_.etag();  // a 304 could hide a new Link header
  }
  next.caught_up = true;
  return next;
}

}  // namespace sluice::http_source
