// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include "runtime/modules/formats/codecs.hpp"

namespace sluice::app {

Module formats_module() {
  return {.make_codecs = format::make_codec_factory};
}

}  // namespace sluice::app
