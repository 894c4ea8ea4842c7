// SPDX-License-Identifier: BSD-2-Clause
/* Passes a manager's survey on to all nodes, and their answers back. The manager repeats what gets lost. */
#include <errno.h>

#include "control/dispatcher/internal.h"
#include "lbtables/array.h"

static void send_to(const struct dispatcher_node *node, const Fl__Survey *survey)
{
	if (node && node->connection && !node->connection->lags)
		(void)link_send(node->connection->link, FL__KIND__SURVEY, 0, &survey->base);
}

/* True: the dispatcher owns it now. Only managers may ask. */
static bool keep_question(const struct connection *connection, Fl__Survey *question)
{
	struct dispatcher *d = connection->dispatcher;

	if (!manager_trusts(d->manager, link_peer(connection->link)))
		return false;
	if (!ARRAY_ROOM(d->surveys, d->survey_count))
		return false;
	d->surveys[d->survey_count++].question = question;
	dispatcher_hurry(d);
	return true;
}

int dispatcher_survey_take(struct connection *connection, const uint8_t *bytes, size_t size)
{
	struct dispatcher *d = connection->dispatcher;
	Fl__Survey *survey = fl__survey__unpack(NULL, size, bytes);

	if (!survey)
		return -EBADMSG;
	free(survey->from);
	survey->from = strdup(connection->node->id);
	if (survey->answer) {
		if (survey->n_to)
			send_to(id_map_get(&d->nodes, survey->to[0]), survey);
	} else if (keep_question(connection, survey)) {
		return 0;
	}
	fl__survey__free_unpacked(survey, NULL);
	return 0;
}

/* The manager has seen its change committed, so this leader has too, and the next build has it. */
void dispatcher_surveys_pass(struct dispatcher *d)
{
	for (size_t i = 0; i < d->survey_count; i++) {
		Fl__Survey *survey = d->surveys[i].question;
		Fl__Survey copy = *survey;

		copy.n_to = 0;
		copy.mesh = mesh_table_version(d->mesh);
		for (size_t n = 0; d->leads && n < survey->n_to; n++)
			send_to(id_map_get(&d->nodes, survey->to[n]), &copy);
		fl__survey__free_unpacked(survey, NULL);
	}
	d->survey_count = 0;
}
