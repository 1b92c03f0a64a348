// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mongoc/mongoc.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "document.hpp"
#include "settings.hpp"

namespace sluice::mongodb_sink {

using BulkHandle = std::shared_ptr<mongoc_bulk_operation_t>;

inline constexpr std::int64_t kUnauthorized = 13;
inline constexpr std::int64_t kNamespaceExists = 48;
// True for the code of an error that a document causes.
[[nodiscard]] bool is_document_error(std::int64_t code);

// The URI with the other settings and the sink's defaults applied. Does no I/O. Throws ConfigError.
[[nodiscard]] mongodb::Uri make_uri(const Settings& settings);

// An operation that the server rejected for its content. Those before it are durable, and those after it were not tried.
struct Rejection {
  std::size_t index = 0;
  bool duplicate_key = false;
  bool is_conflict = false;  // a duplicate key, or an `_id` that a collation equates with another
  std::string text;
  bool blames_collection = false;  // instead of the document: the user may not write to it
};

// Functions throw ConnectorError or CancelledError; after the latter the client may only be destroyed.
class Client {
 public:
  Client(const Settings& settings, const Context& context);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  Document command(Document request);
  // Like command, but an error of the server is returned as `code` and `errmsg`. The default database is the target.
  [[nodiscard]] Document try_command(Document request, const char* database = nullptr);
  [[nodiscard]] std::optional<Document> find_one(const std::string& collection, const Document& filter);
  [[nodiscard]] BulkHandle new_bulk(const std::string& collection, bool is_ordered = true);
  [[nodiscard]] std::optional<Rejection> execute(const BulkHandle& bulk);
  // Returns every rejection. A later command of the write can also fail as a whole, which only updated_documents() shows.
  [[nodiscard]] std::vector<Rejection> execute_unordered(const BulkHandle& bulk);
  // The documents that the last bulk write matched or upserted.
  [[nodiscard]] std::int64_t updated_documents() const;
  // False after a failure. The driver may then ignore the server for five seconds, which a new client does not.
  [[nodiscard]] bool is_usable() const { return is_usable_; }

 private:
  // `request` must own its arguments, and sets `reply_` and `error_`.
  [[nodiscard]] bool run(std::function<bool()> request);
  [[nodiscard]] bool is_standalone();
  [[noreturn]] void throw_error();
  void keep_reply(bson_t& reply);

  const std::string database_;
  bool replicated_ = false;
  bool is_usable_ = true;
  Document request_;
  Document reply_;
  bson_error_t error_{};
  mongodb::Connection client_;  // last, because its destructor waits for a request that uses the other members
};

}  // namespace sluice::mongodb_sink
