// SPDX-License-Identifier: Apache-2.0
#include "s3_source.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "object_records.hpp"

namespace sluice::s3 {
namespace {

constexpr int kStepsPerPoll = 128;
constexpr std::uint64_t kPollNsMax = 5'000'000'000;

ObjectId object_id(const std::string& bucket, const ObjectInfo& object) {
  return std::stoull(sha256_hex(fmt::format("{}\n{}\n{}", bucket, object.etag, object.key)).substr(0, 16), nullptr, 16);
}

}  // namespace

void S3Source::open(std::optional<std::string_view> state) {
  if (state) state_ = SourceState::decode(*state);
  const std::string location = fmt::format("s3://{}/{}", settings_.bucket, settings_.prefix);
  if (state_.location != location || settings_.discovery != Discovery::kAscending) state_.after.clear();
  state_.location = location;
  stored_state_ = state_.encode();
  client_.check_access(settings_.prefix);
}

void S3Source::poll(const PollRequest& /*request*/, SourceWriter& writer) {
  const std::uint64_t end_ns = context_.monotonic_ns() + kPollNsMax;
  try {
    for (int steps = 1; step(writer); ++steps) {
      if (steps < kStepsPerPoll && context_.monotonic_ns() < end_ns) continue;
      context_.wake();
      break;
    }
  } catch (const ConnectorError&) {
    // A failed poll would drop its records. The next poll repeats the step and reports the error.
    if (writer.handed_out() == 0) throw;
  }
  if (!std::exchange(state_changed_, false)) return;
  pending_state_ = state_.encode();
  writer.set_state(pending_state_);
  if (!writer.expects_result()) stored_state_ = pending_state_;
}

void S3Source::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (result == BatchResult::kAcked) {
    stored_state_ = pending_state_;
    return;
  }
  state_ = SourceState::decode(stored_state_);
  scan_ = {};
  // The batch may have held the readable start of a corrupt object.
  for (auto& [id, object] : unreadable_) object.retry = true;
}

bool S3Source::step(SourceWriter& writer) {
  context_.throw_if_cancelled();
  if (context_.monotonic_ns() < scan_.due_ns) return false;
  if (scan_.queue.empty()) {
    scan_.listed_all ? finish_scan() : list_page();
    return true;
  }
  try {
    return read_object(writer);
  } catch (const S3Error& error) {
    if (error.is("NoSuchKey") || error.is("PreconditionFailed")) {
      context_.log(LogLevel::kWarn, scan_.queue.front().second.key + " was deleted or replaced before it was read to its end");
      next_object();
      if (settings_.discovery == Discovery::kAscending) scan_ = {};  // a later key must not move the cursor past the replacement
    } else if (error.is("AccessDenied") || error.is("InvalidObjectState")) {
      skip_unreadable(error.what(), true);
    } else {
      throw;
    }
  } catch (const std::runtime_error& error) {
    skip_unreadable(error.what(), false);
  }
  return true;
}

void S3Source::list_page() {
  ListPage page =
      client_.list({.prefix = settings_.prefix, .start_after = state_.after, .token = scan_.token, .max_keys = settings_.page_size});
  if (scan_.token.empty()) {
    scan_.unlisted = state_.done;
    for (const auto& [id, offset] : state_.partial) scan_.unlisted.insert(id);
    for (const auto& [id, object] : unreadable_) scan_.unlisted.insert(id);
  }
  for (ObjectInfo& object : page.objects) {
    const ObjectId id = object_id(settings_.bucket, object);
    scan_.unlisted.erase(id);
    const auto failed = unreadable_.find(id);
    if (state_.done.contains(id) || (failed != unreadable_.end() && !failed->second.retry)) continue;
    if (object.size > 0 && settings_.selects(object.key)) scan_.queue.emplace_back(id, std::move(object));
  }
  scan_.token = std::move(page.next_token);
  scan_.listed_all = scan_.token.empty();
}

void S3Source::finish_scan() {
  for (const ObjectId id : scan_.unlisted) {
    state_.done.erase(id);
    state_.partial.erase(id);
    clear_unreadable(id);
    state_changed_ = true;
  }
  const auto show = [&](bool holds, const Condition& condition) {
    holds ? context_.set_condition(condition) : context_.clear_condition(condition.code);
  };
  show(scan_.over_limit, {.code = "s3.too_many_objects",
                          .severity = Severity::kError,
                          .text = fmt::format("{} has more than {} objects; the rest are waiting", state_.location, settings_.max_objects),
                          .hint = "remove objects that were read, narrow the prefix, or set discovery = \"ascending\""});
  show(state_.done.empty() && state_.after.empty() && unreadable_.empty(), {.code = "s3.no_objects",
                                                                            .severity = Severity::kInfo,
                                                                            .text = "no object matches under " + state_.location,
                                                                            .hint = "check prefix, include and exclude"});
  scan_ = {.due_ns = context_.monotonic_ns() + static_cast<std::uint64_t>(std::chrono::nanoseconds(settings_.scan_interval).count())};
}

bool S3Source::read_object(SourceWriter& writer) {
  const auto& [id, object] = scan_.queue.front();
  const bool rescan = settings_.discovery == Discovery::kRescan;
  if (rescan && state_.done.size() >= settings_.max_objects) {
    scan_.over_limit = true;
    scan_.queue.clear();
    return true;
  }
  if (!scan_.reader) {
    const readers::Position start = state_.partial.contains(id) ? state_.partial.at(id) : readers::Position{};
    scan_.reader = std::make_unique<ObjectReader>(client_, object, start, reader_options_);
  }
  const auto save_position = [this, key = id, before = scan_.reader->position()] {
    if (scan_.reader->position() == before) return;
    state_.partial[key] = scan_.reader->position();
    state_changed_ = true;
  };
  ObjectRecords records(object, settings_.line_format(), writer, context_);
  ObjectReader::Step progress{};
  try {
    progress = scan_.reader->read(records);
  } catch (...) {
    save_position();  // the records before the error are in the batch
    throw;
  }
  save_position();
  if (progress != ObjectReader::Step::kEnd) return progress == ObjectReader::Step::kMore;
  if (rescan) {
    state_.done.insert(id);
  } else {
    state_.after = object.key;
  }
  state_.partial.erase(id);
  state_changed_ = true;
  clear_unreadable(id);
  next_object();
  return true;
}

void S3Source::next_object() {
  scan_.reader.reset();
  scan_.queue.pop_front();
}

void S3Source::skip_unreadable(const std::string& reason, bool retry) {
  const auto& [id, object] = scan_.queue.front();
  const std::string text = fmt::format("cannot read s3://{}/{}: {}", settings_.bucket, object.key, reason);
  const std::string hint =
      retry ? "grant s3:GetObject, restore the object if it is archived, or exclude it" : "replace, delete or exclude the object";
  if (settings_.discovery == Discovery::kAscending) {
    scan_ = {};  // the cursor could never return to a skipped key
    throw ConnectorError("s3.unreadable", text, {.hint = hint});
  }
  if (unreadable_.insert_or_assign(id, Unreadable{object.key, retry}).second) context_.log(LogLevel::kError, text);
  context_.set_condition({.code = "s3.unreadable", .subject = object.key, .severity = Severity::kError, .text = text, .hint = hint});
  next_object();
}

void S3Source::clear_unreadable(ObjectId id) {
  const auto removed = unreadable_.extract(id);
  if (removed.empty()) return;
  const std::string& key = removed.mapped().key;
  // A newer version of the object may be unreadable too.
  if (std::ranges::none_of(unreadable_, [&](const auto& entry) { return entry.second.key == key; }))
    context_.clear_condition("s3.unreadable", key);
}

}  // namespace sluice::s3
