// SPDX-License-Identifier: Apache-2.0
#include "source_template.hpp"

namespace source_template_connector {

SourceTemplate::SourceTemplate(Config config, sluice::Context& context)
    : PagedSource(context, {.page_size = config.page_size, .poll_interval = config.poll_interval}),
      settings_(std::move(config)),
      back_end_(make_back_end(settings_, context)) {}

void SourceTemplate::connect() {
  const sluice::RetryPolicy policy = settings_.connect.policy();
  sluice::check_connectivity(context(), policy, [this] { back_end_->connect(); });
}

sluice::Page SourceTemplate::fetch(const sluice::PageRequest& request) {
  return back_end_->fetch(request);
}

}  // namespace source_template_connector
