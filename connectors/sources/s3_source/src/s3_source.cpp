// SPDX-License-Identifier: Apache-2.0
#include "s3_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <tuple>

#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/parquet/data_set.hpp"
#include "connectors/lib/readers/plan/plan.hpp"
#include "object_records.hpp"

namespace sluice::s3 {
namespace {

constexpr int kStepsPerPoll = 128;
constexpr std::uint64_t kPollNsMax = 5'000'000'000;
constexpr std::size_t kSkippedKeysMax = 100;
constexpr std::uint32_t kTableLogKeys = 50;
constexpr int kObjectAttemptsMax = 3;
constexpr std::int64_t kDayUs = 86'400'000'000;
constexpr Duration kServerClockResolution{1000};

ObjectId object_id(const std::string& bucket, const ObjectInfo& object) {
  return std::stoull(aws::sha256_hex(fmt::format("{}\n{}\n{}", bucket, object.etag, object.key)).substr(0, 16), nullptr, 16);
}

bool is_older(const ListedObject& a, const ListedObject& b) {
  return std::tie(a.second.modified_us, a.second.key) < std::tie(b.second.modified_us, b.second.key);
}

std::uint64_t due_after(const Context& context, Duration pause) {
  return context.monotonic_ns() + static_cast<std::uint64_t>(std::chrono::nanoseconds(pause).count());
}

// With `retry_after`, the host does not reopen the source, which would count the object's attempts from zero again.
[[noreturn]] void retry_object(const S3Error& error) {
  const Outcome& outcome = error.outcome();
  if (outcome.http_status != 0) throw S3Error(error);
  throw ConnectorError(outcome.code, outcome.text, {.hint = outcome.hint, .retry_after = std::chrono::seconds(1)});
}

}  // namespace

void S3Source::open(std::optional<std::string_view> state) {
  reader_options_ = readers::with_plan(settings_.reader_options(), settings_.plan_file);
  context_.set_finished(false);
  if (state) state_ = SourceState::decode(*state);
  scan_.reader.reset();
  csv_tables_.clear();
  try {
    csv_columns_ = readers::CsvColumns(reader_options_.csv, state_.csv_columns, state_.csv_plan, reader_options_.detects_tables);
  } catch (const std::runtime_error& error) {
    throw FatalError("s3.corrupt_state", error.what(), {.hint = "run `sluice state reset KEY` to read all objects again"});
  }
  const std::string location = fmt::format("s3://{}/{}", settings_.bucket, settings_.prefix);
  const bool moved = state_.location != location;
  const Discovery discovery = settings_.discovery;
  relocated_ = moved || (discovery != Discovery::kModified && !state_.ledger.cursor_key.empty()) ||
               (discovery == Discovery::kAscending && !state_.done.empty());
  if (moved || discovery == Discovery::kRescan) {
    state_.after.clear();
    state_.skipped.clear();
  }
  if (moved || discovery != Discovery::kModified) state_.ledger = {};
  if (state_.after.empty()) state_.counts = {.known = discovery == Discovery::kAscending};
  read_keys_ = ReadKeys(state_.after.empty() && settings_.audit_interval != Duration{0});
  state_.location = location;
  if (!state && settings_.start_from == QueueStart::kLatest) {
    state_.skip_until_us = context_.wall_us();
    state_changed_ = true;
  }
  if (const OldGaps& old = state_.old_gaps; old.count > 0) raise_gap(old.text, old.count, old.found_us);
  if (const OldGaps& old = state_.old_unverified; old.count > 0) raise_unverified(old.text, old.found_us);
  if (state_.old_gaps.count > 0 || state_.old_unverified.count > 0) state_changed_ = true;
  stored_state_ = state_.encode();
  client_.check_access(settings_.prefix);
  if (!state) check_read_permission();
}

void S3Source::check_read_permission() {
  const ListPage page = client_.list({.prefix = settings_.prefix, .max_keys = 100});
  const auto object = std::ranges::find_if(page.objects, [&](const ObjectInfo& listed) { return settings_.selects(listed); });
  if (object == page.objects.end()) return;
  try {
    (void)client_.read({.key = object->key, .etag = object->etag, .size = 1}, 0);
  } catch (const S3Error& error) {
    if (!error.is("AccessDenied")) return;  // the scan reports any other fault
    context_.set_condition({.code = "s3.missing_permission",
                            .text = fmt::format("no permission for s3:GetObject: {}", error.what()),
                            .hint = "grant s3:GetObject, and kms:Decrypt if the objects use SSE-KMS"});
  }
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
    // It would also drop the time at which "latest" starts, and a reopened source would choose a later one.
    const bool stores_start = state_changed_ && state_.skip_until_us != 0 && pending_state_.empty();
    if (writer.handed_out() == 0 && !stores_start) throw;
  }
  context_.set_finished(has_read_listing_ && scan_.queue.empty() && !is_audit_due());
  csv_columns_.report(context_, "s3");
  if (!std::exchange(state_changed_, false)) return;
  state_.csv_columns = csv_columns_.stored();
  state_.csv_plan = csv_columns_.stored_plan();
  pending_state_ = state_.encode();
  writer.set_state(pending_state_);
  if (!writer.expects_result()) on_result(0, BatchResult::kAcked);
}

void S3Source::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (result == BatchResult::kAcked) {
    stored_state_ = pending_state_;
    ledger_.commit();
    return;
  }
  state_ = SourceState::decode(stored_state_);
  state_changed_ = false;
  has_read_listing_ = false;
  ledger_.roll_back();
  audit_.reset();
  scan_ = {};
  // The batch may have held the readable start of a corrupt object.
  for (auto& [id, object] : unreadable_) object.retry = true;
}

bool S3Source::step(SourceWriter& writer) {
  context_.throw_if_cancelled();
  if (context_.monotonic_ns() < scan_.due_ns) return audit_page();
  if (scan_.queue.empty()) {
    if (!scan_.begun) begin_scan();
    if (!scan_.skipped.empty()) {
      look_up_skipped();
    } else {
      scan_.listed_all ? finish_scan() : list_page();
    }
    return true;
  }
  const bool surveys = reader_options_.csv.infer_types || reader_options_.csv.survey;
  if (surveys && scan_.surveyed < scan_.queue.size() && !is_at_object_limit()) return survey_object();
  try {
    const bool more = read_object(writer);
    scan_.failures = 0;
    return more;
  } catch (const S3Error& error) {
    handle_read_error(error);
  } catch (const std::runtime_error& error) {
    skip_unreadable(error.what(), false);
  }
  return true;
}

readers::Position S3Source::start_of(ObjectId id) const {
  return state_.partial.contains(id) ? state_.partial.at(id) : readers::Position{};
}

readers::CsvTable& S3Source::csv_table(const ListedObject& listed) {
  return csv_tables_.try_emplace(listed.first, reader_options_, listed.second.key, start_of(listed.first), csv_columns_).first->second;
}

// An object that cannot be surveyed is passed over. Its turn in read_object repeats the survey, and reports the error.
bool S3Source::survey_object() {
  const ListedObject& listed = scan_.queue[scan_.surveyed];
  try {
    if (!counts_as_read(listed.second) && csv_table(listed).needs_survey()) {
      survey_step(client_, listed.second, start_of(listed.first), csv_table(listed));
      scan_.failures = 0;
      return true;
    }
  } catch (const S3Error& error) {
    const int status = error.outcome().http_status;
    if ((status / 100 != 4 || status == 429) && ++scan_.failures < kObjectAttemptsMax) retry_object(error);
  } catch (const std::runtime_error& error) {
    context_.log(LogLevel::kDebug, fmt::format("cannot find the column types of {}: {}", listed.second.key, error.what()));
  }
  scan_.failures = 0;
  ++scan_.surveyed;
  return true;
}

void S3Source::handle_read_error(const S3Error& error) {
  const auto& [id, object] = scan_.queue.front();
  if (error.is("NoSuchKey") || error.is("PreconditionFailed")) {
    report_gap(object.key + " was deleted or replaced before it was read to its end");
    state_.partial.erase(id);
    state_.ledger.pending.erase(id);
    state_changed_ = true;
    next_object();
    if (settings_.discovery == Discovery::kAscending) scan_ = {};  // a later key must not move the cursor past the replacement
    return;
  }
  if (!error.is("AccessDenied") && !error.is("InvalidObjectState")) {
    const bool refused = error.outcome().http_status == 400 && !error.is("RequestTimeout");
    const bool throttled = error.is("SlowDown") || error.outcome().http_status == 429;
    if (throttled || (!refused && ++scan_.failures < kObjectAttemptsMax)) retry_object(error);
    // Throws if the server or the credentials are at fault.
    (void)client_.list({.prefix = settings_.prefix, .max_keys = 1});
  }
  skip_unreadable(error.what(), true);
}

bool S3Source::is_audit_due() const {
  if (settings_.discovery != Discovery::kAscending || settings_.audit_interval == Duration{0} || state_.after.empty()) return false;
  return context_.monotonic_ns() >= audit_due_ns_;
}

bool S3Source::audit_page() {
  if (!is_audit_due()) return false;
  if (!audit_) audit_.emplace(state_, read_keys_);
  if (!audit_->step(client_, settings_)) return true;
  if (const std::string late = audit_->finish(state_, read_keys_); !late.empty()) {
    report_gap(late);
  } else if (const std::string doubt = audit_->doubt(); !doubt.empty()) {
    context_.log(LogLevel::kWarn, doubt);
    raise_unverified(doubt);
  }
  audit_.reset();
  audit_due_ns_ = due_after(context_, settings_.audit_interval);
  state_changed_ = true;
  return false;
}

void S3Source::begin_scan() {
  scan_.begun = true;
  scan_.unlisted = state_.done;
  scan_.unlisted.insert(state_.ledger.pending.begin(), state_.ledger.pending.end());
  for (const auto& [id, offset] : state_.partial) scan_.unlisted.insert(id);
  for (const auto& [id, object] : unreadable_) scan_.unlisted.insert(id);
  if (settings_.discovery == Discovery::kAscending) scan_.skipped = state_.skipped;
  ledger_.begin_listing();
}

void S3Source::list_page() {
  const std::string after = settings_.discovery == Discovery::kAscending ? state_.after : "";
  ListPage page = client_.list({.prefix = settings_.prefix, .start_after = after, .token = scan_.token, .max_keys = settings_.page_size});
  if (scan_.token.empty() && !page.next_token.empty()) scan_.started_us = page.server_time_us;
  for (ObjectInfo& object : page.objects) consider(std::move(object));
  scan_.token = std::move(page.next_token);
  scan_.listed_all = scan_.token.empty();
  if (scan_.listed_all && settings_.discovery == Discovery::kModified) ledger_.is_rebuilt() ? queue_by_time() : rebuild_ledger();
}

void S3Source::consider(ObjectInfo object) {
  const bool by_time = settings_.discovery == Discovery::kModified;
  ObjectId id = object_id(settings_.bucket, object);
  scan_.unlisted.erase(id);
  if (by_time) {
    auto begun = state_.partial.extract(id);  // by another kind of discovery
    id += static_cast<ObjectId>(object.modified_us);
    scan_.unlisted.erase(id);
    if (!begun.empty()) state_.partial[id] = begun.mapped();
  }
  if (!settings_.selects(object)) {
    if (settings_.matches(object)) scan_.upload = object.key;
    return;
  }
  if (const readers::Plan* const plan = reader_options_.plan.get(); plan != nullptr && !plan->inputs().empty()) {
    const readers::Plan::Input* const input = plan->input(object.key);
    if (input == nullptr || input->stamp != object.etag) return;
  }
  partition_types_.observe(object.key);
  if (by_time ? !ledger_.note_listed(id, object) : state_.done.contains(id)) return;
  const auto failed = unreadable_.find(id);
  if (failed != unreadable_.end() && !failed->second.retry) return;
  if (!by_time) {
    scan_.queue.emplace_back(id, std::move(object));
  } else if (failed != unreadable_.end()) {
    scan_.retries.emplace_back(id, std::move(object));
  } else if (scan_.started_us == 0 || object.modified_us < scan_.started_us || object.modified_us > scan_.started_us + kDayUs) {
    // Objects that were written during the listing wait for the next one. Earlier pages lack their peers, which would all be late.
    scan_.unread.emplace_back(id, std::move(object));
    if (scan_.unread.size() == std::size_t{2} * settings_.max_objects) drop_newest_unread();
  } else {
    scan_.deferred = true;
  }
}

void S3Source::look_up_skipped() {
  const std::string key = *scan_.skipped.begin();
  ListPage page = client_.list({.prefix = key, .max_keys = 1});
  scan_.skipped.erase(key);
  const bool exists = !page.objects.empty() && page.objects.front().key == key;
  if (!exists || !settings_.selects(page.objects.front())) {
    state_.skipped.erase(key);
    state_changed_ = true;
  }
  if (exists) consider(std::move(page.objects.front()));
}

void S3Source::drop_newest_unread() {
  std::ranges::sort(scan_.unread, is_older);
  if (scan_.unread.size() <= settings_.max_objects) return;
  scan_.unread.resize(settings_.max_objects);
  scan_.truncated = true;
}

void S3Source::queue_by_time() {
  if (ledger_.forget_unlisted()) state_changed_ = true;
  drop_newest_unread();
  for (const auto& [id, object] : scan_.unread) {
    if (!ledger_.is_behind_cursor(object)) break;
    ledger_.add_pending(id, object);
    state_changed_ = true;
  }
  std::ranges::move(scan_.unread, std::back_inserter(scan_.queue));
  std::ranges::move(scan_.retries, std::back_inserter(scan_.queue));
  scan_.unread = {};
}

void S3Source::rebuild_ledger() {
  for (const Ledger::Doubt& doubt : ledger_.rebuild()) {
    const std::string text = fmt::format(
        "too many objects with a time from {} to {} changed while the source was stopped ({:+} in all), so any new ones among them are not "
        "read",
        us_to_rfc3339(doubt.from_us), us_to_rfc3339(doubt.to_us), doubt.growth);
    if (doubt.to_us == state_.ledger.cursor_us || doubt.growth >= 0) {
      report_gap(text);
    } else {
      context_.log(LogLevel::kWarn, text);
      raise_unverified(text);
    }
  }
  state_changed_ = true;
  scan_ = {};
}

void S3Source::finish_scan() {
  for (const ObjectId id : scan_.unlisted) {
    const bool last_begun = state_.partial.erase(id) > 0 && state_.partial.empty() && !state_.partial_key.empty();
    const bool was_read = state_.done.erase(id) > 0;
    state_.ledger.pending.erase(id);
    // Removing an unreadable object is the operator's answer to its condition.
    if (!was_read && !unreadable_.contains(id) && !relocated_) {
      report_gap((last_begun ? state_.partial_key : "an object") + " was deleted or replaced before it was read to its end");
    }
    clear_unreadable(id);
    state_changed_ = true;
  }
  relocated_ = false;
  csv_tables_.clear();
  if (ledger_.advance_periods()) state_changed_ = true;
  const bool took_over = settings_.discovery == Discovery::kModified && !state_.after.empty();
  if (!scan_.truncated && (took_over || (state_.skip_until_us != 0 && !scan_.over_limit))) {
    state_.skip_until_us = 0;
    if (took_over) {
      state_.after.clear();
      state_.skipped.clear();
    }
    state_changed_ = true;
  }
  const auto show = [&](bool holds, const Condition& condition) {
    holds ? context_.set_condition(condition) : context_.clear_condition(condition.code);
  };
  context_.clear_condition("s3.missing_permission");  // each object now has its own condition
  show(!scan_.upload.empty(), {.code = "s3.upload",
                               .severity = Severity::kInfo,
                               .text = scan_.upload + " is skipped, because its name is temporary",
                               .hint = "to read it, set `skip_uploads = false`"});
  show(scan_.over_limit, {.code = "s3.too_many_objects",
                          .severity = Severity::kError,
                          .text = fmt::format("{} has more than {} objects; the rest are waiting", state_.location, settings_.max_objects),
                          .hint = "set discovery = \"modified\", which continues where rescan stopped"});
  show(state_.done.empty() && state_.after.empty() && state_.ledger.cursor_key.empty() && unreadable_.empty(),
       {.code = "s3.no_objects",
        .severity = Severity::kInfo,
        .text = "no object matches under " + state_.location,
        .hint = "check prefix, include, exclude and start_time"});
  show(context_.is_one_off() && ledger_.has_missed_object(),
       {.code = "s3.object_changed",
        .severity = Severity::kInfo,
        .text = fmt::format("an object under {} was deleted or replaced after it was read", state_.location)});
  // A deferred object may be older than a one-off job, by less than the server's clock shows.
  const bool rescans = !scan_.truncated && scan_.deferred && context_.is_one_off() && !std::exchange(has_rescanned_, true);
  has_read_listing_ = !scan_.truncated && !rescans;
  scan_ = {.due_ns = scan_.truncated ? 0 : due_after(context_, rescans ? kServerClockResolution : settings_.scan_interval)};
}

bool S3Source::counts_as_read(const ObjectInfo& object) const {
  if (state_.skip_until_us != 0 && object.modified_us <= state_.skip_until_us) return true;
  if (settings_.discovery != Discovery::kModified) return false;
  if (object.key <= state_.after) return !state_.skipped.contains(object.key);
  return !state_.done.empty() && state_.done.contains(object_id(settings_.bucket, object));
}

bool S3Source::is_at_object_limit() const {
  return settings_.discovery == Discovery::kRescan && state_.done.size() >= settings_.max_objects;
}

bool S3Source::read_object(SourceWriter& writer) {
  while (!scan_.queue.empty() && !is_at_object_limit() && counts_as_read(scan_.queue.front().second)) finish_object();
  if (scan_.queue.empty()) return true;
  if (is_at_object_limit()) {
    scan_.over_limit = true;
    scan_.queue.clear();
    scan_.surveyed = 0;
    return true;
  }
  const auto& [id, object] = scan_.queue.front();
  if (!scan_.reader) {
    refuse_logged_table(object.key);
    scan_.reader = std::make_unique<ObjectReader>(client_, object, start_of(id), reader_options_, csv_table(scan_.queue.front()),
                                                  partition_types_.columns_of(object.key));
  }
  const auto save_position = [this, key = id, before = scan_.reader->position()] {
    if (scan_.reader->position() == before) return;
    if (state_.partial.insert_or_assign(key, scan_.reader->position()).second) state_.partial_key = scan_.queue.front().second.key;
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
  finish_object();
  return true;
}

void S3Source::refuse_logged_table(const std::string& key) {
  // An object that the settings name is wanted for itself.
  if (!readers::is_named_parquet(reader_options_, key) || key == settings_.prefix || std::ranges::count(settings_.include, key) > 0) return;
  const auto keys_in = [&](const std::string& directory) -> std::span<const std::string> {
    if (const auto known = scan_.table_logs.find(directory); known != scan_.table_logs.end()) return known->second;
    std::vector<std::string> keys;
    try {
      if (!settings_.excludes(directory)) {
        for (ObjectInfo& object : client_.list({.prefix = directory, .max_keys = kTableLogKeys}).objects)
          keys.push_back(std::move(object.key));
      }
    } catch (const S3Error& error) {
      if (!error.is("AccessDenied")) throw;  // a policy may allow only the prefix
    }
    return scan_.table_logs[directory] = std::move(keys);
  };
  if (const auto table = parquet::find_logged_table(key, keys_in)) throw std::runtime_error(table->problem() + ". " + table->cure());
}

void S3Source::finish_object() {
  const auto& [id, object] = scan_.queue.front();
  if (settings_.discovery == Discovery::kRescan) {
    state_.done.insert(id);
  } else if (settings_.discovery == Discovery::kModified) {
    ledger_.add_read(id, object);
    if (!state_.done.empty()) state_.done.erase(object_id(settings_.bucket, object));
  } else {
    state_.after = std::max(state_.after, object.key);
    state_.skipped.erase(object.key);
    state_.counts.add(object.key, object.modified_us);
    read_keys_.add(object.key);
    if (audit_) audit_->note_read(object);
  }
  state_.partial.erase(id);
  state_changed_ = true;
  clear_unreadable(id);
  next_object();
}

void S3Source::next_object() {
  scan_.reader.reset();
  scan_.failures = 0;
  csv_tables_.erase(scan_.queue.front().first);
  scan_.queue.pop_front();
  if (scan_.surveyed > 0) --scan_.surveyed;
}

void S3Source::report_gap(const std::string& text) const {
  context_.log(LogLevel::kError, text);
  const std::string detail = context_.lasting_condition("s3.gap").detail;
  std::int64_t earlier = 0;
  std::from_chars(detail.data(), detail.data() + detail.size(), earlier);
  raise_gap(text, earlier + 1, /*found_us=*/0);
}

// The count is in the detail, because the host counts the gaps of an old state as one occurrence.
void S3Source::raise_gap(const std::string& text, std::int64_t count, std::int64_t found_us) const {
  const std::string earlier = count > 1 ? fmt::format("; the log has {} earlier gap(s)", count - 1) : "";
  context_.raise_condition({.code = "s3.gap",
                            .severity = Severity::kError,
                            .text = fmt::format("unread data in {}: {}{}", state_.location, text, earlier),
                            .hint = "upload the missing objects again under new keys, or accept the loss"},
                           {.found_us = found_us, .detail = std::to_string(count)});
}

void S3Source::raise_unverified(const std::string& text, std::int64_t found_us) const {
  context_.raise_condition({.code = "s3.unverified",
                            .text = text,
                            .hint = "this is expected if a lifecycle rule deleted old objects; to read an object, upload it again"},
                           {.found_us = found_us});
}

void S3Source::skip_unreadable(const std::string& reason, bool retry) {
  const auto& [id, object] = scan_.queue.front();
  const std::string text = fmt::format("cannot read s3://{}/{}: {}", settings_.bucket, object.key, reason);
  const std::string hint = retry ? "grant s3:GetObject and the use of its key, restore the object if it is archived, or exclude it"
                                 : "replace, delete or exclude the object";
  if (settings_.discovery == Discovery::kAscending && !state_.skipped.contains(object.key)) {
    if (state_.skipped.size() >= kSkippedKeysMax) {
      scan_ = {};  // the cursor must not pass this key
      throw ConnectorError("s3.unreadable", text, {.hint = hint});
    }
    state_.skipped.insert(object.key);
    state_.after = std::max(state_.after, object.key);
    state_changed_ = true;
  }
  if (settings_.discovery == Discovery::kModified && !state_.ledger.pending.contains(id)) {
    ledger_.add_pending(id, object);
    state_changed_ = state_changed_ || state_.ledger.pending.contains(id);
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
