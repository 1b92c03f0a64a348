// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/source.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "listing.hpp"
#include "lookback_memory.hpp"
#include "page_sizer.hpp"
#include "replay.hpp"
#include "token_trail.hpp"

namespace sluice {
namespace {

constexpr const char* kTiesCode = "paging.ties";
constexpr std::uint32_t kProbePageSize = 10;

Duration lookback_of(const PagingOptions& options) {
  if (options.bookmarks) return Duration(0);
  return options.cursor_lookback.value_or(std::chrono::minutes(options.newest_first ? 1 : 0));
}

// Whether every retry would meet the same bad item. An HTTP status or invalid JSON may instead be a temporary fault of the whole response.
bool blames_an_item(const Outcome& error) {
  return error.outcome_class == OutcomeClass::kPermanent && error.scope == OutcomeScope::kRecord && error.http_status == 0 &&
         error.code != "record.invalid_json";
}

}  // namespace

// Holds one page of items and one page of children, and emits them over as many polls as the daemon's limits require.
class PagedSource::Reader {
 public:
  Reader(PagedSource& source, PagingOptions options)
      : source_(source),
        context_(source.context_),
        options_(options),
        unreadable_(context_.counter("unreadable_items_total", "Items rejected because they cannot be converted to records")),
        trail_(context_, "empty pages", options.empty_pages.value_or(EmptyPageRule{})),
        sizer_(options.page_size),
        memory_(context_, lookback_of(options)) {
    if (options.bookmarks && !options.bookmarks_fit_any_size) sizer_.forbid_shrinking();
    start_listing();
    const auto fetch_children = [this, &source](const ChildRequest& request) {
      return replay_.respond(request, [&](const ChildRequest& asked) { return source.fetch_children(asked); });
    };
    children_.listing = detail::make_child_listing(context_, options.page_size, fetch_children, replayed_fetch());
  }

  void resume(std::string_view state) {
    if (const std::optional<Bookmark> own = source_.bookmark_of(state)) return source_.set_bookmark(*own);
    std::optional<detail::SourcePosition> position = detail::SourcePosition::decode(state);
    if (!position || (position->pass && !options_.newest_first)) {
      throw FatalError("paging.corrupt_state",
                       position ? "the stored state is inside a newest-first pass, but the source now reads oldest first"
                                : "the stored state is neither a cursor nor a page token",
                       {.hint = "import a valid state, or run `sluice state reset` to read everything again"});
    }
    if (options_.bookmarks && position->mark.cursor) {
      throw FatalError("paging.corrupt_state", "the stored state is a cursor, but the source uses bookmarks",
                       {.hint = "import a valid state, or run `sluice state reset` to read everything again"});
    }
    // A window that lacks some emitted items would repeat them once the look-back is turned on again.
    if (lookback_of(options_) <= Duration(0)) position->window = {};
    acknowledged_.position = *std::move(position);
  }

  [[nodiscard]] detail::PagePosition& mark() { return acknowledged_.position.mark; }
  [[nodiscard]] const detail::TokenTrail& trail() const { return trail_; }

  [[nodiscard]] std::uint32_t page_size() const { return sizer_.size(); }

  // The first poll deals with a stale position, a bad item and a page that is too large.
  void probe() {
    PageRequest request{.after = mark().cursor, .limit = std::min(options_.page_size, kProbePageSize)};
    if (options_.bookmarks) request = {.page_token = mark().page_token, .limit = options_.page_size};
    try {
      (void)source_.fetch(request);
    } catch (const OutcomeError& error) {
      const bool is_stale = (request.after || !request.page_token.empty()) && detail::rejects_position(error);
      if (!is_stale && !blames_an_item(error.outcome()) && dynamic_cast<const PageTooLarge*>(&error) == nullptr) throw;
    }
  }

  void hold(Duration wait) { held_until_ns_ = std::max(held_until_ns_, time_after_ns(context_.monotonic_ns(), wait)); }

  void restart_at(std::string token, const Outcome& failure) {
    mark() = {.page_token = std::move(token)};
    trail_.forget_requests();
    hold(options_.poll_interval);
    held_failure_ = failure;
  }

  void poll(const PollRequest& request, SourceWriter& writer) {
    const bool reads_children = !acknowledged_.position.children.empty();
    Level& level = reads_children ? children_ : items_;
    std::optional<std::size_t>& next = reads_children ? acknowledged_.next_child : acknowledged_.next_item;
    if (!next) {
      const std::uint64_t deadline_ns = std::max(context_.monotonic_ns(), request.wait_until_ns);
      const std::uint64_t due_ns = std::max(level.due_ns, next_request_ns(deadline_ns));
      if (due_ns > deadline_ns) return;
      context_.wait_until_ns(due_ns);
      context_.set_finished(false);
      if (!load_page(level)) return context_.wake();
      next = 0;
    }
    staged_ = acknowledged_;
    if (reads_children) emit_page(children_, staged_.next_child, writer);
    if (staged_.position.children.empty()) emit_page(items_, staged_.next_item, writer);
    const bool has_moved = staged_.position != acknowledged_.position;
    if (options_.bookmarks) {
      if (has_moved || writer.expects_result()) {
        writer.checkpoint(source_.state_of(detail::to_bookmark(staged_.position.mark)).value_or(staged_.position.encode()));
      }
      if (options_.poll_interval > Duration(0) || items_.due_ns == 0) context_.wake();  // the next poll does the waiting
    } else if (has_moved) {
      writer.set_state(staged_.position.encode());
    }
    if (writer.expects_result()) return;
    // A poll without records gets no result.
    acknowledge();
    if ((acknowledged_.position.children.empty() ? items_ : children_).due_ns == 0) context_.wake();
  }

  void acknowledge() {
    acknowledged_ = std::move(staged_);
    if (items_.due_ns != 0 && !acknowledged_.next_item && acknowledged_.position.children.empty()) context_.set_finished(true);
    const bool forgets = mark().cursor && mark().seen.size() >= detail::kSeenItemsMax;
    if (forgets == std::exchange(forgets_, forgets)) return;
    if (!forgets) return context_.clear_condition(kTiesCode);
    const char* const effect = options_.newest_first ? "a further one is found only if it is listed above them"
                                                     : "if the back end lists them again, they are emitted again";
    context_.set_condition(
        {.code = kTiesCode,
         .text = "at least " + std::to_string(detail::kSeenItemsMax) + " items share one timestamp; " + effect,
         .hint = options_.newest_first ? "the warning ends with the next newer item" : "make fetch ask for (time, id) > cursor"});
  }

 private:
  // The source's items, or the children of one of them.
  struct Level {
    std::unique_ptr<detail::Listing> listing;
    std::vector<Item> page;    // without the items that earlier pages emitted
    std::size_t reported = 0;  // unreadable items below this index are counted
    std::uint64_t due_ns = 0;  // of the next request
  };

  struct Progress {
    detail::SourcePosition position = {};
    // Indexes into the loaded pages. None once the page is finished.
    std::optional<std::size_t> next_item = {};
    std::optional<std::size_t> next_child = {};
  };

  std::uint64_t next_request_ns(std::uint64_t deadline_ns) {
    const std::uint64_t due_ns = std::max(held_until_ns_, source_.next_request_ns(deadline_ns));
    if (!held_failure_) return due_ns;
    const std::uint64_t now_ns = context_.monotonic_ns();
    if (due_ns <= std::max(now_ns, deadline_ns)) return due_ns;
    held_failure_->retry_after = std::chrono::ceil<Duration>(std::chrono::nanoseconds(due_ns - now_ns));
    throw OutcomeError(*held_failure_);
  }

  // A stored token may hold a page number, and items without cursors are recognised only within their page.
  bool depends_on_page_size(const PageRequest& request, const Page& page) {
    if (options_.bookmarks) return false;  // the constructor has decided
    const bool has_token = !request.page_token.empty() || !page.next_token.empty();
    if (page.items.empty()) return has_token && (options_.newest_first || !mark().cursor);
    return !page.items.front().cursor || (has_token && options_.newest_first);
  }

  Page fetch_items(const PageRequest& request) {
    Page page = source_.fetch(request);
    follows_token_ = !page.next_token.empty();
    if (depends_on_page_size(request, page)) sizer_.forbid_shrinking();
    return page;
  }

  detail::FetchPage replayed_fetch() {
    return [this](const PageRequest& request) {
      return replay_.respond(request, [this](const PageRequest& asked) { return fetch_items(asked); });
    };
  }

  // A new listing continues at the acknowledged position, as after a restart.
  void start_listing() {
    if (items_.listing && !options_.bookmarks) context_.clear_condition(detail::kStuckCode);
    PagingOptions options = options_;
    options.page_size = listing_size_ = sizer_.size();
    const auto make_listing = options.newest_first ? detail::make_newest_first_listing : detail::make_oldest_first_listing;
    items_.listing = options.bookmarks ? detail::make_bookmark_listing(options, trail_, replayed_fetch())
                                       : make_listing(context_, options.page_size, replayed_fetch());
    if (lookback_of(options) > Duration(0)) {
      const auto fetch_now = [this](const PageRequest& request) { return fetch_items(request); };
      items_.listing = detail::with_lookback(std::move(items_.listing), context_, options, lookback_of(options), memory_, fetch_now);
    }
  }

  // Returns false if the page was too large, and the next poll is to request a smaller one.
  bool load_page(Level& level) {
    if (&level == &items_ && listing_size_ != sizer_.size()) start_listing();
    level.page = std::vector<Item>();  // frees its memory before the next page is parsed
    held_failure_.reset();
    if (options_.bookmarks && &level == &items_) trail_.note_request(source_.request_digest(mark().page_token));
    detail::LoadedPage loaded;
    try {
      loaded = level.listing->load(acknowledged_.position);
    } catch (const std::exception& error) {
      const auto* const outcome = dynamic_cast<const OutcomeError*>(&error);
      replay_.end_attempt(outcome != nullptr && detail::is_throttled(*outcome));
      if (&level == &items_ && dynamic_cast<const PageTooLarge*>(&error) != nullptr && sizer_.shrink()) {
        context_.log(LogLevel::kInfo, "requesting " + std::to_string(sizer_.size()) + " items per page, because " + error.what());
        return false;
      }
      if (outcome != nullptr && blames_an_item(outcome->outcome())) {
        throw FatalError(outcome->outcome().code, "fetch threw a RecordError, which fails its whole page: " + outcome->outcome().text,
                         {.hint = "make fetch return the item with Item::problem to reject it, or with Item::skip to pass over it"});
      }
      throw;
    }
    replay_.end_attempt(/*was_throttled=*/false);
    level.page = std::move(loaded.items);
    if (level.page.size() < level.page.capacity() / 2) level.page.shrink_to_fit();
    level.reported = 0;
    level.due_ns = loaded.is_idle ? time_after_ns(context_.monotonic_ns(), options_.poll_interval) : 0;
    if (&level == &items_) sizer_.grow(/*may_restart=*/loaded.is_idle || !follows_token_ || options_.bookmarks);
    return true;
  }

  // Emits until the page ends, the poll is full, or an item has children. They are stored with the item, as work that is still to do.
  void emit_page(Level& level, std::optional<std::size_t>& next, SourceWriter& writer) {
    if (!next) return;
    while (*next < level.page.size() && emit(level, *next, writer)) {
      const Item& item = level.page[(*next)++];
      level.listing->advance(staged_.position, item);
      if (item.children.empty()) continue;
      staged_.position.children = item.children;
      break;
    }
    if (*next < level.page.size()) return;
    level.listing->finish_page(staged_.position);
    next.reset();
  }

  // Returns false if the poll is full.
  bool emit(Level& level, std::size_t index, SourceWriter& writer) {
    const Item& item = level.page[index];
    if (item.skip) return true;
    headers_.clear();
    for (const auto& [name, value] : item.headers) headers_.emplace_back(name, value);
    SourceRecord record{.headers = headers_, .origin_timestamp_us = item.event_time_us, .format = item.format, .topic = item.topic};
    if (item.key) record.key = *item.key;
    if (!item.tombstone) record.payload = item.payload;
    if (item.problem.empty()) return writer.append(record) != AppendResult::kFull;
    record.topic = {};  // an invalid topic must not block the dead letter
    if (writer.can_reject() && writer.reject(record, item.problem) == AppendResult::kFull) return false;
    if (index < level.reported) return true;
    level.reported = index + 1;
    unreadable_.add();
    if (!writer.can_reject()) report_skipped(item);
    return true;
  }

  void report_skipped(const Item& item) {
    const std::string text = "skipped " + (item.cursor ? "the item at " + item.cursor->to_string() : "an item") + ": " + item.problem;
    context_.log(LogLevel::kWarn, text);
    context_.set_condition({.code = "paging.skipped", .text = text, .hint = "the log lists every skipped item"});
  }

  PagedSource& source_;
  Context& context_;
  PagingOptions options_;
  Counter unreadable_;
  detail::Replay replay_;
  detail::TokenTrail trail_;  // of the bookmarks
  detail::PageSizer sizer_;
  detail::LookbackMemory memory_;   // outlives a change of the page size
  std::uint32_t listing_size_ = 0;  // the page size of the items' listing
  std::uint64_t held_until_ns_ = 0;
  std::optional<Outcome> held_failure_;  // reported instead of a request until then
  Level items_;
  Level children_;
  Progress acknowledged_;  // everything before it is in the log
  Progress staged_;        // the same once the batch in flight is acknowledged
  bool forgets_ = false;
  bool follows_token_ = false;  // the last page of items had a next token
  std::vector<Header> headers_;
};

PagedSource::PagedSource(Context& context, PagingOptions options) : context_(context), reader_(std::make_unique<Reader>(*this, options)) {}

PagedSource::~PagedSource() = default;

void PagedSource::open(std::optional<std::string_view> state) {
  context_.set_finished(false);
  if (state) reader_->resume(*state);
  connect();
}

void PagedSource::connect() {
  reader_->probe();
}

std::uint32_t PagedSource::current_page_size() const {
  return reader_->page_size();
}

void PagedSource::poll(const PollRequest& request, SourceWriter& writer) {
  reader_->poll(request, writer);
}

void PagedSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (result == BatchResult::kAcked) reader_->acknowledge();
}

Bookmark PagedSource::bookmark() const {
  return detail::to_bookmark(reader_->mark());
}

void PagedSource::set_bookmark(const Bookmark& position) {
  reader_->mark() = detail::to_position(position);
}

void PagedSource::delay_next_request(Duration wait) {
  reader_->hold(wait);
}

void PagedSource::restart_at(std::string token, const Outcome& failure) {
  reader_->restart_at(std::move(token), failure);
}

bool PagedSource::was_requested(std::uint64_t digest) const {
  return reader_->trail().was_requested(digest);
}

bool PagedSource::repeats_previous_page(const ItemRun& page) const {
  return reader_->trail().repeats_page(page.payloads);
}

Page PagedSource::fetch_children(const ChildRequest& request) {
  throw FatalError("plugin.contract", "an item has the children \"" + request.kind + "\", but the source does not override fetch_children");
}

}  // namespace sluice
