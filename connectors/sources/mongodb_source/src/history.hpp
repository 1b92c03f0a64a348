// SPDX-License-Identifier: Apache-2.0
// Detects that a server has lost changes which the source has read, as after a restore from a backup.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "oplog.hpp"

namespace sluice::mongodb_source {

// The landmarks that cover every change which the source has read.
struct Landmarks {
  std::string scope{};                       // the watched database and collection; empty until they have been searched
  std::map<std::string, Landmark> shards{};  // the empty name stands for the whole deployment

  void write(JsonWriter& json) const;
  [[nodiscard]] static Landmarks read(JsonValue value);
  bool operator==(const Landmarks&) const = default;
};

// Finds and checks the landmarks of one session. The caller must keep each result, and store it no later than the data that it covers.
// The functions throw as Session::command does.
class History {
 public:
  // The references must outlive this object.
  History(Session& session, const Context& context, Scope scope) : session_(session), context_(context), scope_(std::move(scope)) {}

  // Call it first, with the source's resume token. Says what the server has lost, if a landmark is missing.
  [[nodiscard]] std::optional<std::string> find_loss(const Landmarks& known, std::string_view token);
  // Searches for the landmarks that `known` lacks, since a copy shows changes from before its start.
  [[nodiscard]] Landmarks establish(const Landmarks& known);
  // Covers the session's reads so far, which can show changes that the source's stream has not had.
  [[nodiscard]] Landmarks cover(const Landmarks& known);
  // Covers the latest batch of the source's stream. A user's pipeline can drop events, and change their wallTime.
  [[nodiscard]] Landmarks follow(Landmarks known, const Cursor& stream, std::span<const BsonValue> events, bool has_pipeline);

 private:
  [[nodiscard]] Oplog oplog(const std::string& shard) { return {session_, context_, scope_, shard}; }
  void list_shards();
  [[nodiscard]] Landmarks search(const Landmarks& known);
  [[nodiscard]] bool has_all(const Landmarks& known) const;

  Session& session_;
  const Context& context_;
  const Scope scope_;
  const std::string scope_name_ = scope_.database + '.' + scope_.collection;
  bool is_router_ = false;
  std::set<std::string> shards_;  // only the empty name, unless a router gives access to each shard
  std::uint64_t next_listing_ns_ = 0;
  std::int64_t covered_ = 0;  // the known landmarks cover the changes up to this cluster time
};

}  // namespace sluice::mongodb_source
