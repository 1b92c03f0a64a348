// SPDX-License-Identifier: Apache-2.0
// src/back_end.cpp of the source that connect_test.py scaffolds.
#include <string>

#include <sluice/http_client.hpp>
#include <sluice/json_document.hpp>

#include "back_end.hpp"

namespace source_template_connector {
namespace {

class HttpBackEnd final : public BackEnd {
 public:
  HttpBackEnd(const Settings& settings, sluice::Context& context)
      : url_(settings.connection_string.reveal()), client_({.total_timeout = settings.timeout}, context.stop()) {}

  void connect() override { get(url_ + "/health"); }

  sluice::Page fetch(const sluice::PageRequest& /*request*/) override {
    sluice::Page page;
    for (const sluice::JsonValue row : document_.parse(get(url_ + "/rows"))) page.items.push_back({.payload = std::string(row.text())});
    return page;
  }

 private:
  std::string get(const std::string& url) {
    const auto result = client_.perform({.method = "GET", .url = url});
    if (const auto failure = sluice::http_outcome(result, true)) throw sluice::ConnectorError(failure->code, failure->text);
    return result.body;
  }

  std::string url_;
  sluice::HttpClient client_;
  sluice::JsonDocument document_;
};

}  // namespace

std::unique_ptr<BackEnd> make_back_end(const Settings& settings, sluice::Context& context) {
  return std::make_unique<HttpBackEnd>(settings, context);
}

}  // namespace source_template_connector
