// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "position.hpp"
#include "session.hpp"

namespace sluice::mongodb_source {

// The source's queries. They throw as Session::command does. A cursor must not outlive this object.
class Deployment {
 public:
  Deployment(const Settings& settings, const Context& context)
      : settings_(settings),
        filter_(settings.debezium),
        session_(new Session(settings, context)),
        history_(*session_, context, {.database = settings.database, .collection = settings.collection}) {}

  [[nodiscard]] History& history() { return history_; }
  // The cluster time of the server's latest write.
  [[nodiscard]] std::int64_t time();
  // The captured collections. Views and time series have no change events, and are left out.
  [[nodiscard]] std::vector<Position::Copy> collections();
  // False if the collection is gone, or another one has taken its name.
  [[nodiscard]] bool exists(const Position::Copy& copy);
  [[nodiscard]] bool has_documents(const Collection& collection);
  // Opens the change stream after `token`, or at the present if that is empty. The first batch has no events.
  [[nodiscard]] Cursor watch(const std::string& token);
  // Reads the rest of the position's first copy in the order of _id, as insert events whose own _id is {_id: ..., copyingData: true}.
  [[nodiscard]] Cursor copy(const Position& position);

 private:
  // An empty `name` lists all.
  [[nodiscard]] std::vector<Position::Copy> list(const std::string& database, const std::string& name);

  const Settings& settings_;
  CollectionFilter filter_;
  std::unique_ptr<Session, mongodb::Destroy<Session::retire>> session_;
  History history_;
};

}  // namespace sluice::mongodb_source
