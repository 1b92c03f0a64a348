// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client.hpp"

namespace sluice::mongodb_sink {

inline constexpr std::int64_t kNamespaceNotFound = 26;

// {$in: [the ids]}
[[nodiscard]] Document any_id_of(std::span<const Document> documents, const char* op = "$in");

// The requests of a mirror. It reconnects after a failure, and throws the errors that mirror::TableTarget describes.
class Database {
 public:
  // Selects documents in the order of their `_id`.
  struct Query {
    Document filter{};
    const Document* after = nullptr;
    std::size_t limit = 1000;
    bool only_ids = false;
  };

  Database(const Settings& settings, const Context& context) : settings_(settings), context_(context) {}

  [[nodiscard]] Client& client();
  // Returns the reply of a command that succeeded or failed with a tolerated code.
  Document run(Document request, std::initializer_list<std::int64_t> tolerated = {}, const char* database = nullptr);
  void throw_if_rejected(const std::optional<Rejection>& rejection) const;
  [[nodiscard]] bool has(const std::string& collection);
  void drop(const std::string& collection);
  void delete_many(const std::string& collection, const Document& filter);
  [[nodiscard]] std::vector<Document> find(const std::string& collection, const Query& query);
  // `visit` may change the collection.
  void for_each_page(const std::string& collection, bool only_ids, const std::function<void(std::span<const Document>)>& visit);

 private:
  const Settings& settings_;
  const Context& context_;
  std::optional<Client> client_;
};

}  // namespace sluice::mongodb_sink
