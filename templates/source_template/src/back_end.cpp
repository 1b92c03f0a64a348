// SPDX-License-Identifier: Apache-2.0
#include "back_end.hpp"

namespace source_template_connector {
namespace {

class RealBackEnd final : public BackEnd {
 public:
  RealBackEnd(const Settings& settings, sluice::Context& context) : settings_(settings), context_(context) {}

  // TODO(connector-author): connect with a timeout, keep the client in a member, and make one cheap, authenticated request.
  // Write no reconnection code: when errors repeat, the daemon makes a new back end and calls this again.
  void connect() override { context_.throw_if_cancelled(); }

  // TODO(connector-author): request one page; back_end.hpp describes the cursors, and README.md has an example for a JSON API.
  sluice::Page fetch(const sluice::PageRequest& request) override {
    context_.throw_if_cancelled();
    throw sluice::FatalError("source_template.todo",
                             "TODO(connector-author): BackEnd::fetch is not written yet; " + std::to_string(request.limit) +
                                 " items within " + sluice::format_duration(settings_.timeout),
                             {.hint = "write it in src/back_end.cpp"});
  }

 private:
  const Settings& settings_;
  sluice::Context& context_;
};

}  // namespace

std::unique_ptr<BackEnd> make_back_end(const Settings& settings, sluice::Context& context) {
  return std::make_unique<RealBackEnd>(settings, context);
}

}  // namespace source_template_connector
