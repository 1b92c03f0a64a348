// SPDX-License-Identifier: Apache-2.0
#include "token_trail.hpp"

#include <algorithm>
#include <unordered_set>

#include "position.hpp"

namespace sluice::detail {
namespace {

// A one-off job follows this many pages without a new item, and then fails.
constexpr std::uint32_t kOneOffEmptyPagesMax = 1000;
constexpr std::uint32_t kOneOffEmptyFeedPagesMax = 100;
constexpr std::size_t kRequestsRemembered = 10'000;
constexpr const char* kTokenHint = "check how fetch reads and sends the page token; on the last page, it can set Page::caught_up";

bool answers_with_other_items(const std::string& token, const Page& page, const FetchToken& fetch) {
  if (page.items.empty()) return false;
  std::unordered_set<std::uint64_t> listed;
  for (const Item& item : page.items) listed.insert(listed_identity(item));
  return std::ranges::none_of(fetch(token).items, [&](const Item& item) { return listed.contains(listed_identity(item)); });
}

// Whether the back end answers a repeated token with the next page. An empty page cannot show that, so the second page is used then.
bool is_scroll(const std::string& token, const Page& last_page, const FetchToken& fetch) {
  if (!last_page.items.empty()) return answers_with_other_items(token, last_page, fetch);
  const Page first = fetch({});
  return !first.next_token.empty() && !first.caught_up && answers_with_other_items(first.next_token, fetch(first.next_token), fetch);
}

}  // namespace

void TokenTrail::restart() {
  forget_requests();
  previous_page_.reset();
}

void TokenTrail::note_request(std::uint64_t digest) {
  requests_.push_back(digest);
  if (requests_.size() > kRequestsRemembered) requests_.pop_front();
}

bool TokenTrail::was_requested(std::uint64_t digest) const {
  return std::ranges::find(requests_, digest) != requests_.end();
}

bool TokenTrail::leads_back(const std::string& token, const Page& page) {
  if (page.next_token.empty() || page.next_token == token) return false;
  if (was_requested(extend_digest(0, page.next_token))) {
    set_stuck(Severity::kError, "the back end returned the token of an earlier page, so later pages cannot be reached", kTokenHint);
    return true;
  }
  if (!token.empty()) note_request(extend_digest(0, token));
  return false;
}

void TokenTrail::check_unbroken(const std::string& token, const Page& page, const FetchToken& fetch) {
  if (std::exchange(is_unbroken_, false) || token.empty()) return;
  if (page.next_token == token || ((page.next_token.empty() || page.caught_up) && is_scroll(token, page, fetch))) throw PageTokenExpired();
}

void TokenTrail::note_failure(const OutcomeError& error) {
  if (!is_throttled(error)) is_unbroken_ = false;
}

Turn TokenTrail::turn(const std::string& token, const Page& page) {
  is_unbroken_ = true;
  if (page.caught_up || page.next_token.empty() || (page.next_token == token && page.items.empty())) return Turn::kEnd;
  const auto first = page.items.empty() ? std::nullopt : std::optional(listed_identity(page.items.front()));
  if (repeats_page(first) && page.next_token == token) {
    set_stuck(Severity::kError, "the back end returned the same page and token again, so later pages cannot be reached", kTokenHint);
    return Turn::kStuck;
  }
  note_page(first);
  return leads_back(token, page) ? Turn::kStuck : Turn::kNext;
}

bool TokenTrail::must_wait(bool is_empty_with_token) {
  empty_pages_ = is_empty_with_token ? empty_pages_ + 1 : 0;
  if (!context_.is_one_off()) return empty_pages_ > rule_.without_wait;
  if (rule_.is_feed) return empty_pages_ >= kOneOffEmptyFeedPagesMax;
  if (empty_pages_ < kOneOffEmptyPagesMax) return false;
  set_stuck(
      Severity::kError,
      "reading stopped after " + std::to_string(kOneOffEmptyPagesMax) + " empty pages in a row, and later pages may have " + rule_.noun,
      rule_.hint);
  return true;
}

void TokenTrail::set_stuck(Severity severity, std::string text, std::string hint) {
  context_.set_condition({.code = rule_.code, .subject = subject_, .severity = severity, .text = std::move(text), .hint = std::move(hint)});
  is_stuck_ = true;
}

void TokenTrail::clear_stuck() {
  if (std::exchange(is_stuck_, false)) context_.clear_condition(rule_.code, subject_);
}

void report_expired_token(Context& context, std::string hint) {
  const Condition expired{.code = "paging.token_expired",
                          .text =
                              "the page token expired, so the source started again at the first page; items repeat, and items "
                              "that the back end no longer lists are missed",
                          .hint = std::move(hint)};
  context.set_condition(expired);
  context.log(LogLevel::kWarn, expired.text);
}

}  // namespace sluice::detail
