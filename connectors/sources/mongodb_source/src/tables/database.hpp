// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "connectors/lib/cdc/status_board.hpp"
#include "history.hpp"

namespace sluice::mongodb_source {

// The collections that the settings select. Views are left out.
struct Catalog {
  std::map<std::string, std::string, std::less<>> ids;          // by name: the UUID, or the name if the user may not see that
  std::map<std::string, cdc::Problem, std::less<>> unreadable;  // by name
  std::map<std::string, std::string, std::less<>> definitions;  // by name: cdc::TableInfo::definition
  cdc::StatusBoard::Conditions conditions;                      // about the settings
};

// The queries of a mirror's source. They throw as Session::command does. A cursor must not outlive this object.
class Database {
 public:
  Database(const Settings& settings, const Context& context);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] History& history() { return history_; }
  // Returns the cluster time of the server's latest write, and makes later reads see it.
  std::int64_t catch_up();
  // Makes later reads see every write up to this cluster time.
  void require_time(std::int64_t time) { time_ = std::max(time_, time); }
  // A text that differs between any two databases.
  [[nodiscard]] std::string identity();

  [[nodiscard]] Catalog catalog();
  // Whether the name still belongs to the collection with this id.
  [[nodiscard]] bool has(const std::string& collection, const std::string& id);
  [[nodiscard]] std::uint64_t estimated_documents(const std::string& collection);
  // Returns up to `limit` documents in the order of `_id`, starting after a key unless that is empty. The result is empty only at the end
  // of the collection, and valid until the next call.
  [[nodiscard]] std::vector<BsonValue> read(const std::string& collection, const std::string& after, std::size_t limit);
  // The same with a limit that gives a few megabytes, judging by the previous call.
  [[nodiscard]] std::vector<BsonValue> read_chunk(const std::string& collection, const std::string& after);
  // Reads the documents with these keys. Under a collation, it can return others too.
  [[nodiscard]] Cursor find(const std::string& collection, std::span<const std::string> keys);
  // Opens the change stream after `token`, or at the present if that is empty. The first batch has no events. An update has no document,
  // and neither has an insert or replacement with a large one.
  [[nodiscard]] Cursor watch(const std::string& token);

 private:
  [[nodiscard]] Catalog list(const std::string& collection);
  [[nodiscard]] Bson find_request(const std::string& collection, const Bson& filter, std::size_t batch_size) const;

  const Settings& settings_;
  const std::string name_;
  std::unique_ptr<Session, mongodb::Destroy<Session::retire>> session_;
  History history_;
  std::int64_t time_ = 0;
  Bson page_;  // the reply of read()
  std::size_t chunk_documents_ = 0;
};

}  // namespace sluice::mongodb_source
