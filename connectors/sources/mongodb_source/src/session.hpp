// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "settings.hpp"

namespace sluice::mongodb_source {

// The server has discarded a cursor, as it does after ten idle minutes.
class CursorExpired : public ConnectorError {
 public:
  using ConnectorError::ConnectorError;
};

// The server does not offer this request, so repeating it would not help.
class Refused : public ConnectorError {
 public:
  using ConnectorError::ConnectorError;
};

class Unauthorized : public Refused {
 public:
  using Refused::Refused;
};

// A request has exceeded its maxTimeMS.
class TimeLimitExceeded : public ConnectorError {
 public:
  using ConnectorError::ConnectorError;
};

// A change stream starts before the oplog's oldest entry.
class HistoryLost : public FatalError {
 public:
  using FatalError::FatalError;
};

// Throws the ConnectorError for a server that has yet to replicate changes that the source has read.
[[noreturn]] void throw_server_behind();

// The cluster time of a resume token, which is given as BSON.
[[nodiscard]] std::int64_t time_of_token(std::string_view token);
void append_cluster_time(const Bson& document, const char* name, std::int64_t time);
// Makes a request see every write up to this cluster time, and none that a failover could undo.
void read_majority_after(const Bson& request, std::int64_t time);
// An empty `collection` stands for the whole database.
[[nodiscard]] Bson aggregate_request(const std::string& collection, const std::vector<Bson>& stages, std::int32_t first_batch = 0);
// The same for a change stream. An empty `database` stands for all, and the request then goes to `admin`.
[[nodiscard]] Bson change_stream_request(const std::string& database, const std::string& collection, const Bson& options,
                                         std::vector<Bson> stages, std::int32_t first_batch = 0);

// The sentence that tells how to discard the stored position.
[[nodiscard]] std::string restart_hint(const Settings& settings, const Context& context);

// Sends commands in one session to one server, as cursors require. After any exception but Refused, HistoryLost and
// TimeLimitExceeded, it may only be destroyed.
class Session {
 public:
  Session(const Settings& settings, const Context& context)
      : restart_hint_(restart_hint(settings, context)), connection_(settings.uri(), settings.tls, context) {}
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session() { connection_.wait(); }

  // Deletes a session without waiting for a stalled request, which would delay the connector's stop by up to `timeout`. A later call
  // deletes such a session once its request has ended. Requests only read, and do not use the connector.
  static void retire(Session* session);

  // Throws FatalError if a change stream can never continue, and otherwise ConnectorError or CancelledError.
  Bson command(const std::string& database, Bson request);
  // The cluster time of the server's latest write. A standalone server has none, and gives 0.
  [[nodiscard]] std::int64_t time();
  // The cluster time in the latest reply. No earlier read from a replica set has seen a later write.
  [[nodiscard]] std::int64_t reply_time() const { return reply_time_; }
  [[nodiscard]] bool is_router();
  // The longest maxTimeMS that ends a request well before the connection's timeout.
  [[nodiscard]] Duration request_limit() const;
  // Visits each entry of listCollections. An empty `name` lists all. An entry has no UUID if the user may not see it.
  void list(const std::string& database, const std::string& name, const std::function<void(const BsonValue&)>& visit);

 private:
  [[nodiscard]] bool begin();
  [[noreturn]] void throw_error() const;

  const std::string restart_hint_;
  mongodb::Connection connection_;
  std::unique_ptr<mongoc_client_session_t, mongodb::Destroy<mongoc_client_session_destroy>> session_;
  Bson options_;  // name the session and the server
  Bson request_;
  Bson reply_;
  std::int64_t reply_time_ = 0;
  bson_error_t error_{};
};

// The batches of one command's results. A batch's values are valid until the next call of next().
class Cursor {
 public:
  Cursor(Session& session, const std::string& database, Bson request)
      : session_(session), reply_(session.command(database, std::move(request))) {}

  // `wait` is only for a change stream.
  [[nodiscard]] std::vector<BsonValue> next(Duration wait = {}, std::int32_t documents_max = 1000);
  [[nodiscard]] bool is_unread() const { return is_first_; }
  // Whether next() has returned the last batch.
  [[nodiscard]] bool has_ended() const { return !is_first_ && id() == 0; }
  // A change stream's position after the current batch.
  [[nodiscard]] std::string resume_token() const;
  // Frees the cursor on the server.
  void kill();

 private:
  [[nodiscard]] BsonValue field(const char* name) const { return BsonValue(reply_)["cursor"][name]; }
  [[nodiscard]] std::int64_t id() const { return field("id").number(); }
  [[nodiscard]] std::pair<std::string, std::string> database_and_collection() const;

  Session& session_;
  Bson reply_;
  bool is_first_ = true;
};

}  // namespace sluice::mongodb_source
