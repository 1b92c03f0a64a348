// SPDX-License-Identifier: Apache-2.0
// The listings of one item's children, each read once from its first page to its last.
#include <map>
#include <string>
#include <utility>

#include "listing.hpp"
#include "token_trail.hpp"

namespace sluice::detail {
namespace {

// So many missing parents in a row suggest a wrong URL rather than deletions.
constexpr std::uint32_t kMissingParentsMax = 20;

bool says_parent_is_gone(const OutcomeError& error) {
  return error.outcome().http_status == 404 || error.outcome().http_status == 410;
}

class ChildListing final : public Listing {
 public:
  ChildListing(Context& context, std::uint32_t page_size, FetchChildren fetch, FetchPage fetch_parents)
      : context_(context),
        page_size_(page_size),
        fetch_(std::move(fetch)),
        fetch_parents_(std::move(fetch_parents)),
        trail_(context, "children") {}

  LoadedPage load(SourcePosition& position) override {
    const std::string token = position.child_page.page_token;
    if (token.empty()) trail_.restart();
    Page page = fetch_or_restart(position);
    for (Item& item : page.items) {
      if (!item.children.empty()) {
        throw FatalError("plugin.contract", "fetch_children returned an item that has children",
                         {.hint = "only the items of fetch can have children"});
      }
      item.cursor.reset();
    }
    const Turn turn = trail_.turn(token, page);
    is_blocked_ = turn == Turn::kStuck;
    if (is_blocked_) return {.is_idle = true};
    trail_.clear_stuck();
    next_token_ = turn == Turn::kNext ? page.next_token : std::string();
    keeps_token_ = turn == Turn::kNext && next_token_ == token;
    if (keeps_token_) position.child_page.retain(page.items);
    const bool must_wait = trail_.must_wait(page.items.empty() && !next_token_.empty());
    position.child_page.drop_repeats(page.items);
    return {.items = std::move(page.items), .is_idle = must_wait};
  }

  void advance(SourcePosition& position, const Item& item) const override {
    // Beyond the limit, a restart repeats the rest of the page.
    if (keeps_token_ || position.child_page.seen.size() < kSeenItemsMax) position.child_page.advance(item);
  }

  void finish_page(SourcePosition& position) const override {
    if (is_blocked_ || keeps_token_) return;
    position.child_page = {.page_token = next_token_};
    if (next_token_.empty()) position.children.erase(position.children.begin());
  }

 private:
  Page fetch_or_restart(SourcePosition& position) {
    const Children& listing = position.children.front();
    const std::string token = position.child_page.page_token;
    try {
      if (std::optional<Page> page = fetch_unless_gone(listing, token)) {
        missing_in_a_row_.erase(listing.kind);
        trail_.check_unbroken(token, *page, [&](const std::string& probe) { return fetch_unless_gone(listing, probe).value_or(Page{}); });
        return *std::move(page);
      }
      // The status may also refer to the token.
      if (!token.empty() && fetch_unless_gone(listing, {})) throw PageTokenExpired();
    } catch (const PageTokenExpired&) {
      if (token.empty()) throw;
      position.child_page = {};
      report_expired_token(context_, "only the " + listing.kind + " of one item are read again");
      throw;
    }
    report_skipped(listing);
    return {};
  }

  // A proxy may answer every request with 404 for a while, so the status counts only if it repeats after the parents' listing has answered.
  std::optional<Page> fetch_unless_gone(const Children& listing, const std::string& token) {
    for (const bool is_repeat : {false, true}) {
      if (is_repeat) fetch_parents_({.limit = page_size_});
      try {
        return fetch_({.kind = listing.kind, .parent = listing.parent, .page_token = token, .limit = page_size_});
      } catch (const OutcomeError& error) {
        trail_.note_failure(error);
        if (!says_parent_is_gone(error)) throw;
      }
    }
    return std::nullopt;
  }

  void report_skipped(const Children& listing) {
    context_.log(LogLevel::kInfo, "skipped the " + listing.kind + " of " + listing.parent + ", which no longer exists");
    if (++missing_in_a_row_[listing.kind] != kMissingParentsMax) return;
    context_.raise_condition(
        {.code = "paging.children_missing",
         .subject = listing.kind,
         .text = "the " + listing.kind + " of " + std::to_string(kMissingParentsMax) + " items in a row were not found and skipped",
         .hint = "check the URL in fetch_children; if the status means that an item has none, return an empty page"});
  }

  Context& context_;
  std::uint32_t page_size_;
  FetchChildren fetch_;
  FetchPage fetch_parents_;
  TokenTrail trail_;
  std::string next_token_;                                 // of the loaded page
  bool is_blocked_ = false;                                // that page is requested again
  bool keeps_token_ = false;                               // the next page has the same token
  std::map<std::string, std::uint32_t> missing_in_a_row_;  // by kind
};

}  // namespace

std::unique_ptr<Listing> make_child_listing(Context& context, std::uint32_t page_size, FetchChildren fetch, FetchPage fetch_parents) {
  return std::make_unique<ChildListing>(context, page_size, std::move(fetch), std::move(fetch_parents));
}

}  // namespace sluice::detail
