// SPDX-License-Identifier: Apache-2.0
// Parts of a sink that posts many JSON records in one HTTP request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/http/service.hpp>
#include <sluice/json_document.hpp>
#include <sluice/settings/output_format.hpp>
#include <sluice/sink.hpp>

namespace sluice {

struct BulkSettings : HttpServiceSettings {
  std::string text_field{};
  Size max_request_size{};
  bool gzip = false;
  Compression compression = Compression::kNone;  // bind_bulk_keys declares it, and sets `gzip` to match

  // Declares `payload_key` for text_field, `max_request_size`, `compression` and the keys of bind_service. `text_field` and `gzip` are
  // aliases. It uses Binding::normalize.
  template <typename Config>
  static void bind_bulk_keys(Binding<Config>& b, Size request_size, const std::string& payload_key = "payload_field") {
    b.template optional<std::string>(payload_key, &Config::text_field, "", {.min = 0, .max = 255},
                                     "Store the whole payload as a string under this name. Empty means that payloads are JSON objects.");
    b.alias("text_field", payload_key);
    bind_request_size(b, request_size);
    b.template optional<Compression>("compression", &Config::compression, Compression::kNone, "Compression of request bodies.");
    b.choices({Compression::kNone, Compression::kGzip});
    b.alias("gzip", "compression", {{"true", "gzip"}, {"false", "none"}});
    b.normalize([](Config& config) { config.gzip = config.compression == Compression::kGzip; });
    bind_service(b);
  }
  // The same with the keys `text_field` and `gzip` alone.
  template <typename Config>
  static void bind_bulk(Binding<Config>& b, Size request_size) {
    b.template optional<std::string>("text_field", &Config::text_field, "", {.min = 0, .max = 255},
                                     "Store the whole payload as a string in this field. Empty means that payloads are JSON objects.");
    bind_request_size(b, request_size);
    b.template optional<bool>("gzip", &Config::gzip, false, "Compress request bodies.");
    bind_service(b);
  }
  // Like validate_service, and rejects a URL with a query.
  void validate_bulk(const std::string& token_key = {}, const Secret& token = {}) const;
  // The URL of `path`, which starts with a slash, below `url`.
  [[nodiscard]] std::string endpoint(std::string_view path) const;

 private:
  template <typename Config>
  static void bind_request_size(Binding<Config>& b, Size request_size) {
    b.template optional<Size>("max_request_size", &Config::max_request_size, request_size, {kKiB, 256 * kMiB},
                              "Maximum request body before compression. A larger record is sent alone.");
  }
};

// Sends a POST request, as HttpService::send does.
[[nodiscard]] const HttpResult& post_bulk(HttpService& service, std::string_view url, std::string_view content_type, std::string_view body,
                                          bool gzip);

// Reads payloads as JSON objects. Results are valid until the next read, and no longer than the record. One thread at a time.
class PayloadObject {
 public:
  explicit PayloadObject(std::string text_field) : PayloadObject(std::move(text_field), "text_field") {}
  // `key` names the setting in hints.
  PayloadObject(std::string text_field, std::string_view key)
      : text_field_(std::move(text_field)), hint_(std::string("for plain text, set ").append(key)) {}

  // Throws RecordError for a tombstone, invalid UTF-8, or a payload that is not an object.
  JsonValue read(const Record& record);
  // Appends the object without line breaks, with an additional string member if `name` is not empty.
  void append_to(std::string& out, std::string_view name = {}, std::string_view value = {}) const;

 private:
  std::string text_field_;
  std::string hint_;
  std::string wrapped_;
  std::string_view text_;
  JsonDocument document_;
  JsonValue object_;
};

// Encoded records, one row each, and how far they have been sent. A row is settled once it is stored, rejected, or found to be empty.
class BulkBody {
 public:
  // Sends rows [first, end). Throws RecordError if the server rejects the request because of its content or size.
  using Send = std::function<void(std::uint32_t first, std::uint32_t end)>;

  // Adds the row that `encode` appends to its argument. If `encode` throws RecordError, the row is empty and rejected.
  template <typename Encode>
  void add(const Encode& encode) {
    try {
      encode(bytes_);
    } catch (const RecordError& error) {
      bytes_.resize(starts_.back());
      reject(size(), error.outcome());
    }
    starts_.push_back(bytes_.size());
  }
  // Sends the unsettled rows in order. A rejected request is halved until the row at fault is alone, so it must be safe to repeat.
  void send(Size max_request, const Send& send_rows);
  // Clears the body, runs `add_and_send`, and reports the settled rows even if it throws.
  void write(WriteResult& result, const std::function<void()>& add_and_send);
  void clear();

  // For a Send function that receives a result per row.
  void reject(std::uint32_t row, const Outcome& outcome) { rejected_.insert_or_assign(row, outcome); }
  void settle_until(std::uint32_t end) { settled_ = end; }

  [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(starts_.size() - 1); }
  [[nodiscard]] std::uint32_t settled() const { return settled_; }
  [[nodiscard]] const std::map<std::uint32_t, Outcome>& rejected() const { return rejected_; }
  [[nodiscard]] std::string_view bytes(std::uint32_t first, std::uint32_t end) const {
    return std::string_view(bytes_).substr(starts_[first], starts_[end] - starts_[first]);
  }

 private:
  void bisect(std::uint32_t first, std::uint32_t end, const Send& send_rows);

  std::string bytes_;
  std::vector<std::size_t> starts_{0};
  std::map<std::uint32_t, Outcome> rejected_;
  std::uint32_t settled_ = 0;
};

}  // namespace sluice
