// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/value.hpp>

#include "runtime/modules/mirror/commands/mirror.hpp"
#include "runtime/modules/mirror/compare/errc.hpp"
#include "runtime/modules/mirror/compare/table_pair.hpp"

namespace sluice::app {

// Why a table could not be handled, and the cure if one is known.
struct MirrorProblem {
  std::string text = {};
  std::string hint = {};

  [[nodiscard]] static MirrorProblem of(const Error& error);
};

struct MirroredTable {
  std::string schema = {};
  std::string name = {};
  std::string topic = {};  // without the stream; empty if all tables share the source's own topic
  std::vector<std::string> columns = {};
  std::vector<std::string> key = {};
  std::optional<std::vector<std::string>> excluded = {};  // columns; nothing if the source does not list them
  bool is_held = false;
  std::optional<MirrorProblem> problem = {};  // from survey_source(): why the table cannot be compared

  [[nodiscard]] std::string label() const { return schema.empty() ? name : schema + '.' + name; }
  // The arguments that name the table in an action.
  [[nodiscard]] boost::json::object arguments() const { return {{"schema", schema}, {"name", name}}; }
  // The same with one more argument.
  [[nodiscard]] boost::json::object arguments(std::string_view member, const boost::json::value& value) const;
};

// The member as it is, or an empty string. It is not safe for a terminal.
[[nodiscard]] std::string raw_field(const boost::json::value& from, std::string_view name);

// A source and a sink connector, reached through the daemon's API. Any thread.
class RemoteMirror {
 public:
  enum class Snapshots : std::uint8_t { kFail, kAwait };

  // Fails unless the connectors have the actions of a mirror.
  [[nodiscard]] static Result<RemoteMirror> open(const ServerOptions& server, const MirrorOptions& options);
  // Once `stop` is requested, a wait fails with http.no_daemon.
  [[nodiscard]] static Result<RemoteMirror> open(Remote remote, const MirrorOptions& options, std::stop_token stop);
  [[nodiscard]] const MirrorOptions& options() const { return options_; }
  [[nodiscard]] const Remote& remote() const { return remote_; }
  [[nodiscard]] RemoteMirror with_tables(std::vector<std::string> tables) const {
    RemoteMirror other = *this;
    other.options_.tables = std::move(tables);
    return other;
  }
  [[nodiscard]] Result<bool> has_action(mirror::Side side, std::string_view action) const;

  // The tables that the options select.
  [[nodiscard]] Result<std::vector<MirroredTable>> tables() const;
  // The two steps of tables().
  [[nodiscard]] Result<std::vector<MirroredTable>> captured_tables() const;
  [[nodiscard]] Result<std::vector<MirroredTable>> select(std::vector<MirroredTable> all) const;
  // The table as the source captures it now.
  [[nodiscard]] Result<MirroredTable> refresh(const MirroredTable& table) const;
  [[nodiscard]] Result<boost::json::value> act(mirror::Side side, std::string_view action, const boost::json::object& arguments) const;
  // Returns once the sink has applied every change of the table that the source database had committed at the time of the call. Fails if
  // the table is held, or if the mirror makes no progress for the timeout.
  [[nodiscard]] Result<void> catch_up(const MirroredTable& table, Snapshots snapshots) const;
  // The same for several tables. It awaits their snapshots, and a snapshot that a migration has made necessary.
  [[nodiscard]] Result<void> catch_up(std::span<const MirroredTable> tables) const;
  // Waits for no snapshot, and returns the tables that have caught up and are streaming in both connectors.
  [[nodiscard]] Result<std::vector<MirroredTable>> catch_up_streaming(std::vector<MirroredTable> tables) const;
  [[nodiscard]] Result<void> pause_until(std::chrono::steady_clock::time_point time) const;
  // Tells the daemon which tables were equal. Each has `name` and `age_ms`.
  [[nodiscard]] Result<void> record_equal(boost::json::array tables) const;

 private:
  using Offsets = std::map<std::pair<std::string, std::uint64_t>, std::uint64_t>;  // by topic and partition
  // A wait ends in a timeout only while `progress` stays the same.
  struct Pending {
    std::string text;
    std::string connector;
    std::uint64_t progress = 0;
  };
  using Check = Result<std::optional<Pending>>;

  RemoteMirror(Remote remote, MirrorOptions options, std::stop_token stop)
      : remote_(std::move(remote)), options_(std::move(options)), stop_(std::move(stop)) {}

  [[nodiscard]] const std::string& key_of(mirror::Side side) const;
  [[nodiscard]] Result<boost::json::value> status(mirror::Side side) const;
  [[nodiscard]] Result<boost::json::value> list_tables() const;
  [[nodiscard]] Result<void> await(const std::function<Check()>& check) const;
  [[nodiscard]] Check check_tables(mirror::Side side, std::span<const MirroredTable> tables, Snapshots snapshots) const;
  [[nodiscard]] Result<void> keep_streaming(mirror::Side side, std::vector<MirroredTable>& tables) const;
  // `with_migrations` also waits until the source has compared its catalog.
  [[nodiscard]] Result<void> await_source(bool with_migrations) const;
  [[nodiscard]] Result<Offsets> log_end(std::span<const MirroredTable> tables) const;
  [[nodiscard]] Result<void> await_log(std::span<const MirroredTable> tables, Snapshots snapshots) const;
  [[nodiscard]] Check check_sink(const Offsets& goal) const;
  [[nodiscard]] Result<void> await_sink(const Offsets& goal) const;

  Remote remote_;
  MirrorOptions options_;
  std::stop_token stop_;
};

}  // namespace sluice::app
