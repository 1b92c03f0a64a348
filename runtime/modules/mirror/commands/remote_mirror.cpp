// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/remote_mirror.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/suggest.hpp"

namespace sluice::app {

namespace json = boost::json;
using mirror::Side;

namespace {

constexpr std::chrono::seconds kMirrorActionTimeout{310};  // longer than the daemon's
constexpr std::chrono::milliseconds kFirstMirrorPoll{10};
constexpr std::chrono::milliseconds kLastMirrorPoll{250};
constexpr std::chrono::milliseconds kFirstFlushRequest{100};

std::unexpected<Error> fail_with_hint(ErrorEnum auto code, std::string text, std::string hint) {
  return fail(Error(code, std::move(text)).with("hint", std::move(hint)));
}

std::string why_hint(std::string_view key) {
  return fmt::format("Run `sluice why {}`.", key);
}

// A connector in one of these states does not move without an operator.
Result<void> require_active(const json::value& status) {
  const std::string state = raw_field(status, "state");
  if (state != "paused" && (state != "error" || !value_field(status, "next_retry_at").is_null()) &&
      value_field(status, "enabled") != false) {
    return {};
  }
  const std::string key = raw_field(status, "key");
  return fail_with_hint(mirror::Errc::kNotReady, fmt::format("connector {} is in state {}", key, state), why_hint(key));
}

MirroredTable parse_mirrored_table(const json::value& row) {
  MirroredTable table{.schema = raw_field(row, "schema"), .name = raw_field(row, "name"), .topic = raw_field(row, "topic")};
  for (const json::value& column : array_field(row, "columns")) {
    table.columns.push_back(raw_field(column, "name"));
    if (value_field(column, "key") == true) table.key.push_back(raw_field(column, "name"));
  }
  table.is_held = raw_field(row, "state") == "held";
  if (const json::array* names = value_field(row, "excluded").if_array()) {
    table.excluded.emplace();
    for (const json::value& name : *names) {
      if (name.is_string()) table.excluded->emplace_back(name.get_string());
    }
  }
  return table;
}

Result<std::vector<MirroredTable>> select_tables(const std::vector<MirroredTable>& all, const MirrorOptions& options) {
  std::vector<std::string> labels(all.size());
  std::ranges::transform(all, labels.begin(), &MirroredTable::label);
  std::vector<MirroredTable> selected;
  std::set<std::string> seen;
  for (const std::string& name : options.tables) {
    auto found = std::ranges::find(all, name, &MirroredTable::label);
    if (found == all.end() && std::ranges::count(all, name, &MirroredTable::name) > 1) {
      return fail(Errc::kInvalidArgument, fmt::format("several schemas have a table `{}`; write SCHEMA.TABLE", name));
    }
    if (found == all.end()) found = std::ranges::find(all, name, &MirroredTable::name);
    if (found == all.end()) {
      return fail(Errc::kNotFound,
                  fmt::format("connector {} captures no table `{}`{}", options.source, name, config::did_you_mean(name, labels)));
    }
    if (seen.insert(found->label()).second) selected.push_back(*found);
  }
  return selected;
}

}  // namespace

MirrorProblem MirrorProblem::of(const Error& error) {
  MirrorProblem problem{.text = error.message()};
  for (const auto& [name, value] : error.context()) {
    if (name == "hint") problem.hint = value;
  }
  return problem;
}

json::object MirroredTable::arguments(std::string_view member, const json::value& value) const {
  json::object all = arguments();
  all[member] = value;
  return all;
}

std::string raw_field(const json::value& from, std::string_view name) {
  const json::string* text = value_field(from, name).if_string();
  return text == nullptr ? std::string() : std::string(text->data(), text->size());
}

Result<RemoteMirror> RemoteMirror::open(const ServerOptions& server, const MirrorOptions& options) {
  SLUICE_TRY(Remote remote, Remote::find(server));
  return open(std::move(remote), options, {});
}

Result<RemoteMirror> RemoteMirror::open(Remote remote, const MirrorOptions& options, std::stop_token stop) {
  RemoteMirror mirror(std::move(remote), options, std::move(stop));
  for (const Side side : {Side::kSource, Side::kTarget}) {
    const bool is_source = side == Side::kSource;
    SLUICE_TRY(const bool suits, mirror.has_action(side, is_source ? "position" : "compare_scan"));
    if (suits) continue;
    return fail(Errc::kInvalidArgument, fmt::format("connector {} is not the {} of a database mirror, such as {}", mirror.key_of(side),
                                                    is_source ? "source" : "sink", is_source ? "postgres_cdc_source" : "postgres_sink"));
  }
  return mirror;
}

Result<bool> RemoteMirror::has_action(Side side, std::string_view action) const {
  SLUICE_TRY(const auto listed, remote_.get(connector_target(key_of(side)) + "/actions"));
  return std::ranges::any_of(array_field(listed, "actions"), [&](const json::value& row) { return raw_field(row, "name") == action; });
}

const std::string& RemoteMirror::key_of(Side side) const {
  return side == Side::kSource ? options_.source : options_.sink;
}

Result<json::value> RemoteMirror::status(Side side) const {
  return remote_.get(connector_target(key_of(side)));
}

Result<json::value> RemoteMirror::act(Side side, std::string_view action, const json::object& arguments) const {
  SLUICE_TRY(const auto response, remote_.fetch({.method = "POST",
                                                 .target = fmt::format("{}/actions/{}", connector_target(key_of(side)), action),
                                                 .body = json::serialize(arguments),
                                                 .timeout = kMirrorActionTimeout}));
  boost::system::error_code error;
  json::value value = json::parse(response.body, error, json::make_shared_resource<json::monotonic_resource>());
  if (error) return fail(http::Errc::kProtocol, fmt::format("the response to action {} is not JSON: {}", action, error.message()));
  return value;
}

Result<json::value> RemoteMirror::list_tables() const {
  SLUICE_TRY(const auto shown, status(Side::kSource));
  SLUICE_CHECK(require_active(shown));
  return act(Side::kSource, "tables", {});
}

Result<std::vector<MirroredTable>> RemoteMirror::tables() const {
  SLUICE_TRY(auto all, captured_tables());
  return select(std::move(all));
}

Result<std::vector<MirroredTable>> RemoteMirror::captured_tables() const {
  SLUICE_TRY(const auto listed, list_tables());
  SLUICE_TRY(const auto source, status(Side::kSource));
  std::vector<MirroredTable> all;
  std::set<std::string> labels;
  for (const json::value& row : array_field(listed, "tables")) labels.insert(all.emplace_back(parse_mirrored_table(row)).label());
  // A table that the source was told to capture, but cannot, is only in its status.
  for (const json::value& row : array_field(source, "tables")) {
    if (raw_field(row, "state") == "held" && !labels.contains(raw_field(row, "name")))
      all.push_back({.name = raw_field(row, "name"), .is_held = true});
  }
  return all;
}

Result<std::vector<MirroredTable>> RemoteMirror::select(std::vector<MirroredTable> all) const {
  if (all.empty())
    return fail_with_hint(Errc::kNotFound, fmt::format("connector {} captures no table", options_.source), why_hint(options_.source));
  std::ranges::sort(all, {}, &MirroredTable::label);
  return options_.tables.empty() ? all : select_tables(all, options_);
}

Result<MirroredTable> RemoteMirror::refresh(const MirroredTable& table) const {
  SLUICE_TRY(const auto listed, list_tables());
  for (const json::value& row : array_field(listed, "tables")) {
    if (raw_field(row, "schema") == table.schema && raw_field(row, "name") == table.name) return parse_mirrored_table(row);
  }
  return fail(Errc::kNotFound, fmt::format("connector {} no longer captures the table", options_.source));
}

Result<void> RemoteMirror::await(const std::function<Check()>& check) const {
  using Clock = std::chrono::steady_clock;
  const std::chrono::seconds timeout(options_.timeout_seconds);
  auto deadline = Clock::now() + timeout;
  std::uint64_t progress = 0;
  for (std::chrono::milliseconds pause = kFirstMirrorPoll;; pause = std::min(pause * 3 / 2, kLastMirrorPoll)) {
    SLUICE_TRY(const std::optional<Pending> pending, check());
    if (!pending) return {};
    if (std::exchange(progress, pending->progress) != pending->progress) deadline = Clock::now() + timeout;
    if (Clock::now() >= deadline) {
      return fail_with_hint(Errc::kTimeout, fmt::format("{}, and made no progress for {} s", pending->text, timeout.count()),
                            why_hint(pending->connector));
    }
    SLUICE_CHECK(pause_until(Clock::now() + pause));
  }
}

Result<void> RemoteMirror::pause_until(std::chrono::steady_clock::time_point time) const {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_until(lock, stop_, time, [] { return false; });
  if (stop_.stop_requested()) return fail(http::Errc::kNoDaemon, "the comparison was stopped");
  return {};
}

Result<void> RemoteMirror::record_equal(json::array tables) const {
  json::object body{{"source", options_.source}};
  body["tables"] = std::move(tables);
  SLUICE_CHECK(remote_.post(connector_target(options_.sink) + "/verified", body));
  return {};
}

RemoteMirror::Check RemoteMirror::check_tables(Side side, std::span<const MirroredTable> tables, Snapshots snapshots) const {
  SLUICE_TRY(const auto shown, status(side));
  std::map<std::string, const json::value*> by_name;
  std::uint64_t rows_done = 0;
  for (const json::value& row : array_field(shown, "tables")) {
    by_name[raw_field(row, "name")] = &row;
    rows_done += number_or_zero(row, "rows_done");
  }
  const std::string& key = key_of(side);
  for (const MirroredTable& table : tables) {
    const json::value* const own = by_name[printable(table.label())];  // a status has no control characters
    const std::string state = own == nullptr ? "" : raw_field(*own, "state");
    // A sink lists a table from its first event on.
    if (state == "streaming" || (own == nullptr && side == Side::kTarget)) continue;
    if (state == "held") {
      Error error = Error(mirror::Errc::kNotReady, raw_field(*own, "text")).with("hint", raw_field(*own, "hint"));
      return fail(std::move(error.with("table", table.label())));
    }
    // The sink has caught up, so its snapshot is about to end. Without an end marker, it ends when no row has arrived for a moment.
    const bool is_ending = side == Side::kTarget && state == "snapshot" && raw_field(*own, "text").empty();
    if (own != nullptr && snapshots == Snapshots::kFail && !is_ending) {
      return fail_with_hint(mirror::Errc::kNotReady, fmt::format("its snapshot has not finished in connector {}", key),
                            fmt::format("Verify it again when `sluice connector status {}` shows it as streaming.", key));
    }
    SLUICE_CHECK(require_active(shown));
    return Pending{fmt::format("connector {} is not streaming {}", key, tables.size() == 1 ? "the table" : table.label()), key, rows_done};
  }
  return std::nullopt;
}

Result<void> RemoteMirror::await_source(bool with_migrations) const {
  std::optional<std::uint64_t> goal;
  std::uint64_t stored = 0;
  return await([&]() -> Check {
    const auto position = act(Side::kSource, "position", {});
    if (position && (!value_field(*position, "current").is_number() || !value_field(*position, "stored").is_number())) {
      return fail(http::Errc::kProtocol, "the response to action position has no position");
    }
    if (position) {
      if (!goal) goal = number_or_zero(*position, "current");
      stored = number_or_zero(*position, "stored");
      if (with_migrations && value_field(*position, "compared").is_number())
        stored = std::min(stored, number_or_zero(*position, "compared"));
      if (stored >= *goal) return std::nullopt;
    } else if (!position.error().is(http::Errc::kRemoteUnavailable)) {
      return fail(position.error());
    }
    SLUICE_TRY(const auto shown, status(Side::kSource));
    SLUICE_CHECK(require_active(shown));
    // A long transaction is appended before the position moves.
    return Pending{position ? fmt::format("connector {} is behind its database", options_.source) : position.error().message(),
                   options_.source, stored + number_or_zero(value_field(shown, "source"), "in")};
  });
}

// Asks the log, because the end offsets in a sink's status may be old. A transform may route the table's events to any topic of the
// source's streams, so the result has all of those that the sink reads.
Result<RemoteMirror::Offsets> RemoteMirror::log_end(std::span<const MirroredTable> tables) const {
  const auto stream_of = [](std::string_view topic) { return std::string(topic.substr(0, topic.find('/') + 1)); };
  SLUICE_TRY(const auto source, status(Side::kSource));
  SLUICE_TRY(const auto sink, status(Side::kTarget));
  SLUICE_TRY(const auto listed, remote_.get("/api/v1/topics"));
  std::set<std::string> streams;
  std::set<std::string> written;
  for (const json::value& name : array_field(source, "topics")) {
    if (name.is_string()) streams.insert(stream_of(*written.emplace(std::string_view(name.get_string())).first));
  }
  std::set<std::string> read;
  for (const json::value& partition : array_field(sink, "partitions")) read.insert(raw_field(partition, "topic"));
  std::set<std::string> own;
  for (const MirroredTable& table : tables) own.insert(table.topic);
  // A sink that is starting shows no topics yet.
  if (own.contains("") && std::ranges::find_first_of(read, written) == read.end()) read.merge(written);
  Offsets offsets;
  for (const json::value& topic : array_field(listed, "topics")) {
    const std::string name = raw_field(topic, "name");
    const std::string stream = stream_of(name);
    if (!streams.contains(stream) || (!read.contains(name) && !own.contains(name.substr(stream.size())))) continue;
    for (const json::value& partition : array_field(topic, "partitions")) {
      offsets[{name, number_or_zero(partition, "partition")}] = number_or_zero(partition, "next_offset");
    }
  }
  return offsets;
}

RemoteMirror::Check RemoteMirror::check_sink(const Offsets& goal) const {
  SLUICE_TRY(const auto shown, status(Side::kTarget));
  Offsets committed;
  for (const json::value& row : array_field(shown, "partitions")) {
    committed[{raw_field(row, "topic"), number_or_zero(row, "partition")}] = number_or_zero(row, "committed_next");
  }
  Pending pending{.text = {}, .connector = options_.sink};
  for (const auto& [partition, end] : goal) {
    const auto found = committed.find(partition);
    const std::uint64_t next = found == committed.end() ? 0 : found->second;
    if (next >= end) continue;
    pending.text = fmt::format("connector {} {} topic {}", options_.sink, found == committed.end() ? "does not read" : "is behind in",
                               partition.first);
    pending.progress += end - next;
  }
  if (pending.text.empty()) return std::nullopt;
  SLUICE_CHECK(require_active(shown));
  return pending;
}

// A flush covers only the records that the sink has read, so the request repeats. It backs off, because each flush may write small files.
Result<void> RemoteMirror::await_sink(const Offsets& goal) const {
  using Clock = std::chrono::steady_clock;
  const auto pause_max = std::chrono::milliseconds(std::chrono::seconds(options_.timeout_seconds)) / 4;
  auto pause = kFirstFlushRequest;
  auto request_at = Clock::now() + pause;
  return await([&] {
    if (Clock::now() >= request_at) {
      // A node of an earlier release lacks the route. Its sink still flushes at its interval.
      std::ignore = remote_.post(connector_target(options_.sink) + "/flush", json::object());
      pause = std::min(pause * 2, pause_max);
      request_at = Clock::now() + pause;
    }
    return check_sink(goal);
  });
}

Result<void> RemoteMirror::await_log(std::span<const MirroredTable> tables, Snapshots snapshots) const {
  SLUICE_TRY(const Offsets goal, log_end(tables));
  SLUICE_CHECK(await_sink(goal));
  return await([&]() -> Check {
    SLUICE_TRY(const auto target, check_tables(Side::kTarget, tables, snapshots));
    SLUICE_TRY(const auto source, check_tables(Side::kSource, tables, snapshots));
    return source ? source : target;
  });
}

Result<void> RemoteMirror::catch_up(const MirroredTable& table, Snapshots snapshots) const {
  // A snapshot's last rows are covered only by a position that is read after it has ended.
  SLUICE_CHECK(await([&] { return check_tables(Side::kSource, {&table, 1}, snapshots); }));
  SLUICE_CHECK(await_source(/*with_migrations=*/false));
  return await_log({&table, 1}, snapshots);
}

Result<void> RemoteMirror::catch_up(std::span<const MirroredTable> tables) const {
  const auto check = [&] { return check_tables(Side::kSource, tables, Snapshots::kAwait); };
  SLUICE_CHECK(await_source(/*with_migrations=*/true));
  SLUICE_CHECK(await(check));
  SLUICE_CHECK(await_source(/*with_migrations=*/false));
  return await_log(tables, Snapshots::kAwait);
}

Result<void> RemoteMirror::keep_streaming(Side side, std::vector<MirroredTable>& tables) const {
  SLUICE_TRY(const auto shown, status(side));
  std::map<std::string, std::string> states;
  for (const json::value& row : array_field(shown, "tables")) states[raw_field(row, "name")] = raw_field(row, "state");
  std::erase_if(tables, [&](const MirroredTable& table) {
    const auto found = states.find(printable(table.label()));
    return found == states.end() ? side == Side::kSource : found->second != "streaming";
  });
  return {};
}

Result<std::vector<MirroredTable>> RemoteMirror::catch_up_streaming(std::vector<MirroredTable> tables) const {
  SLUICE_CHECK(keep_streaming(Side::kSource, tables));
  if (tables.empty()) return tables;
  SLUICE_CHECK(await_source(/*with_migrations=*/false));
  SLUICE_TRY(const Offsets goal, log_end(tables));
  SLUICE_CHECK(await_sink(goal));
  SLUICE_CHECK(keep_streaming(Side::kTarget, tables));
  SLUICE_CHECK(keep_streaming(Side::kSource, tables));
  return tables;
}

}  // namespace sluice::app
