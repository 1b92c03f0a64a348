# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(librabbitmq)
sluice_connector(amqp_source DEPS sluice_amqp PACKAGE amqp)
