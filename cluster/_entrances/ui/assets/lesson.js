// The bar of a lesson: the sentence of this stop, and which parts of the projector's view go with it.

/** Whether the cluster plays a scenario that has something to say. */
export const hasLesson = () => false;

/** @param {string} _part */
export const lessonShows = (_part) => true;

export const Lesson = () => null;
